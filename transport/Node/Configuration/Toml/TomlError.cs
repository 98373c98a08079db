namespace DEngine.Configuration.Toml;

/// <summary>A place where a text is not valid TOML 1.1, with what was found and what is allowed there. The position is null if the parser gives none.</summary>
internal sealed record TomlError(TomlPosition? Position, string Found, string Allowed);
