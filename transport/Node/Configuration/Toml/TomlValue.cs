using System.Globalization;

namespace DEngine.Configuration.Toml;

/// <summary>A TOML value, with the position at which it begins. <c>ToString</c> formats it as TOML, for messages.</summary>
internal abstract class TomlValue(TomlPosition position)
{
    public TomlPosition Position { get; } = position;
}

internal sealed class TomlString(TomlPosition position, string value) : TomlValue(position)
{
    public string Value { get; } = value;

    public override string ToString() => TomlText.Quote(Value);
}

internal sealed class TomlInteger(TomlPosition position, long value) : TomlValue(position)
{
    public long Value { get; } = value;

    public override string ToString() => Value.ToString(CultureInfo.InvariantCulture);
}

/// <summary>A value of a type that no field accepts. It is only used in messages, where it is shown as it was written.</summary>
internal sealed class TomlUnusedKind(TomlPosition position, string written) : TomlValue(position)
{
    public override string ToString() => TomlText.Bare(written);
}

internal sealed class TomlBoolean(TomlPosition position, bool value) : TomlValue(position)
{
    public bool Value { get; } = value;

    public override string ToString() => Value ? "true" : "false";
}
