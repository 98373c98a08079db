namespace DEngine.Configuration.Toml;

/// <summary>A place in a TOML text. Both numbers count from 1.</summary>
internal readonly record struct TomlPosition(int Line, int Column);
