"""Downloads a Llama-style model and converts it to GGUF. Arguments: model name, output file.

The converter of llama.cpp requires PyTorch, which is larger than the model. This one only supports bfloat16 weights in one file.
"""
import json
import sys
from pathlib import Path

import gguf
import numpy
from huggingface_hub import hf_hub_download

name, output = sys.argv[1:]


def download(file):
    return Path(hf_hub_download(name, file, local_dir="model")).read_bytes()


config = json.loads(download("config.json"))
heads, key_heads = config["num_attention_heads"], config["num_key_value_heads"]
writer = gguf.GGUFWriter(output, "llama")
writer.add_block_count(config["num_hidden_layers"])
writer.add_context_length(config["max_position_embeddings"])
writer.add_embedding_length(config["hidden_size"])
writer.add_feed_forward_length(config["intermediate_size"])
writer.add_head_count(heads)
writer.add_head_count_kv(key_heads)
writer.add_rope_freq_base(config["rope_theta"])
writer.add_layer_norm_rms_eps(config["rms_norm_eps"])

tokenizer = json.loads(download("tokenizer.json"))
vocabulary = tokenizer["model"]["vocab"]
tokens = sorted(vocabulary, key=vocabulary.get)
special = {token["content"] for token in tokenizer["added_tokens"]}
writer.add_tokenizer_model("gpt2")
writer.add_tokenizer_pre("smollm")
writer.add_token_list(tokens)
writer.add_token_types([gguf.TokenType.CONTROL if token in special else gguf.TokenType.NORMAL for token in tokens])
writer.add_token_merges([merge if isinstance(merge, str) else " ".join(merge) for merge in tokenizer["model"]["merges"]])
writer.add_bos_token_id(config["bos_token_id"])
writer.add_eos_token_id(config["eos_token_id"])
writer.add_add_bos_token(False)
writer.add_chat_template(json.loads(download("tokenizer_config.json"))["chat_template"])

# A safetensors file is the length of its header, the header as JSON, and the data.
weights = download("model.safetensors")
data_start = 8 + int.from_bytes(weights[:8], "little")
header = json.loads(weights[8:data_start])
header.pop("__metadata__", None)
names = gguf.get_tensor_name_map(gguf.MODEL_ARCH.LLAMA, config["num_hidden_layers"])
for key, entry in header.items():
    assert entry["dtype"] == "BF16", f"{key} is {entry['dtype']}"
    start, end = entry["data_offsets"]
    bits = numpy.frombuffer(weights[data_start + start : data_start + end], "<u2")
    tensor = (bits.astype("<u4") << 16).view("<f4").reshape(entry["shape"])
    # llama.cpp expects the two halves of each rotary embedding interleaved.
    if count := {"q_proj": heads, "k_proj": key_heads}.get(key.split(".")[-2]):
        tensor = tensor.reshape(count, 2, -1, tensor.shape[1]).swapaxes(1, 2).reshape(tensor.shape)
    writer.add_tensor(names.get_name(key, try_suffixes=[".weight"]), tensor.astype("<f2") if tensor.ndim == 2 else tensor)

writer.write_header_to_file()
writer.write_kv_data_to_file()
writer.write_tensors_to_file()
writer.close()
