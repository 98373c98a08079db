using System.Diagnostics.CodeAnalysis;

namespace DEngine.Configuration.Toml;

/// <summary>How a table was created, which determines what may still be added to it (TOML 1.1, "Table" and "Inline Table").</summary>
internal enum TomlTableOrigin
{
    /// <summary>The top level of a document.</summary>
    Root,

    /// <summary>The table was only named as the parent of another, like <c>a</c> in <c>[a.b]</c>. It may still be defined once, later.</summary>
    Implicit,

    /// <summary>The table was defined by its own header, or is an element of an array of tables. It must not be defined again.</summary>
    Header,

    /// <summary>
    /// The table was created by a dotted key. Other dotted keys in the same table may add to it. A header may not, but may add tables below it.
    /// </summary>
    Dotted,

    /// <summary>The table was written in braces. Nothing may be added to it or below it.</summary>
    Inline,
}

/// <summary>A key of a table, with its position and its value. The value has its own position.</summary>
internal sealed record TomlEntry(string Key, TomlPosition KeyPosition, TomlValue Value);

/// <summary>A TOML table, with its keys and values in the order in which they appear in the text.</summary>
internal sealed class TomlTable(TomlPosition position, TomlTableOrigin origin) : TomlValue(position)
{
    private readonly List<TomlEntry> _entries = [];
    private readonly Dictionary<string, TomlEntry> _byKey = new(StringComparer.Ordinal);

    public TomlTableOrigin Origin { get; private set; } = origin;

    public IReadOnlyList<TomlEntry> Entries => _entries;

    public override string KindName => "a table";

    public bool TryGet(string key, [NotNullWhen(true)] out TomlEntry? entry) => _byKey.TryGetValue(key, out entry);

    /// <summary>Adds an entry. The key must be new, which <see cref="TomlTableBuilder"/> ensures.</summary>
    public void Add(TomlEntry entry)
    {
        _byKey.Add(entry.Key, entry);
        _entries.Add(entry);
    }

    /// <summary>Marks an implicit table as defined, by its header or by a dotted key.</summary>
    public void Define(TomlTableOrigin origin) => Origin = origin;

    public override string ToString() =>
        _entries.Count == 0 ? "{}" : $"{{ {string.Join(", ", _entries.Select(e => $"{TomlKey.Show(e.Key)} = {e.Value}"))} }}";
}
