namespace DEngine.Configuration.Toml;

/// <summary>One part of a (dotted) key.</summary>
internal readonly record struct TomlKey(string Name, TomlPosition Position)
{
    public static bool IsBare(char c) => char.IsAsciiLetterOrDigit(c) || c is '_' or '-';

    /// <summary>Formats a key as TOML, with quotes only if it needs them.</summary>
    public static string Show(string name) => name.Length > 0 && name.All(IsBare) ? name : TomlText.Quote(name);
}
