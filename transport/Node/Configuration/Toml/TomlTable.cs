namespace DEngine.Configuration.Toml;

/// <summary>A key of a table, with its position and its value. The value has its own position.</summary>
internal sealed record TomlEntry(string Key, TomlPosition KeyPosition, TomlValue Value);

/// <summary>A TOML table, with its keys and values in the order in which they appear in the text.</summary>
internal sealed class TomlTable(TomlPosition position) : TomlValue(position)
{
    public List<TomlEntry> Entries { get; } = [];

    public TomlEntry? Find(string key) => Entries.Find(entry => entry.Key == key);

    public T Add<T>(TomlKey key, T value)
        where T : TomlValue
    {
        Entries.Add(new TomlEntry(key.Name, key.Position, value));
        return value;
    }

    /// <summary>Returns the table at a dotted key, and creates it if necessary. An array of tables stands for its last element.</summary>
    public TomlTable Open(IEnumerable<TomlKey> path) => path.Aggregate(this, static (table, key) => table.Find(key.Name)?.Value switch
    {
        TomlTable inner => inner,
        TomlArray { Items: [.., TomlTable last] } => last,
        _ => table.Add(key, new TomlTable(key.Position)),
    });

    public override string ToString() =>
        Entries.Count == 0 ? "{}" : $"{{ {string.Join(", ", Entries.Select(e => $"{TomlKey.Show(e.Key)} = {e.Value}"))} }}";
}
