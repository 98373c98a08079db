namespace DEngine.Configuration.Toml;

/// <summary>A TOML array. Its items may be of different types (TOML 1.1).</summary>
/// <param name="position">The position at which the array begins. For an array of tables, this is its first header.</param>
/// <param name="isArrayOfTables">
/// Whether the array was created by table headers in double brackets, so that further headers may append to it. An inline array cannot be extended.
/// </param>
internal sealed class TomlArray(TomlPosition position, bool isArrayOfTables) : TomlValue(position)
{
    private readonly List<TomlValue> _items = [];

    public bool IsArrayOfTables { get; } = isArrayOfTables;

    public IReadOnlyList<TomlValue> Items => _items;

    public override string KindName => "an array";

    public void Add(TomlValue item) => _items.Add(item);

    public override string ToString() => $"[{string.Join(", ", _items)}]";
}
