/** Returns a field by its lower-case name, or undefined. Repeated fields are joined by `, `. */
export type FieldReader = (name: string) => string | undefined
