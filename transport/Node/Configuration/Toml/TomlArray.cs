namespace DEngine.Configuration.Toml;

/// <summary>A TOML array. Its items may be of different types (TOML 1.1).</summary>
/// <param name="position">The position at which the array begins. For an array of tables, this is its first header.</param>
internal sealed class TomlArray(TomlPosition position) : TomlValue(position)
{
    public List<TomlValue> Items { get; init; } = [];

    public override string ToString() => $"[{string.Join(", ", Items)}]";
}
