namespace DEngine.Configuration.Toml;

/// <summary>The result of parsing a text with <see cref="TomlReader"/>: the tree, the first syntax error, and errors for keys that are defined twice.</summary>
/// <param name="Root">The top-level table. If there are errors, it holds what could be read, and unreadable values are <see cref="TomlInvalid"/>.</param>
/// <param name="Errors">The errors. The list is empty if and only if the text is valid TOML 1.1.</param>
/// <param name="IsIncomplete">
/// Whether keys or whole tables of the text may be missing from <paramref name="Root"/>. If so, the absence of a key proves nothing.
/// </param>
internal sealed record TomlDocument(TomlTable Root, IReadOnlyList<TomlError> Errors, bool IsIncomplete);
