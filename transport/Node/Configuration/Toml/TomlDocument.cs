namespace DEngine.Configuration.Toml;

/// <summary>The result of parsing a text with <see cref="TomlReader"/>.</summary>
/// <param name="Root">The top-level table, which is empty if there is an error.</param>
/// <param name="Error">The first error, or null if the text is valid TOML 1.1. Later errors mostly follow from the first.</param>
internal sealed record TomlDocument(TomlTable Root, TomlError? Error);
