namespace DEngine.Configuration.Toml;

/// <summary>One place where a text is not TOML 1.1: what stands there, and what may stand there. The position is null where the parser gives none.</summary>
internal sealed record TomlError(TomlPosition? Position, string Found, string Allowed);
