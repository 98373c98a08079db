using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Numerics;
using DEngine.Configuration.Toml;

namespace DEngine.Configuration.Schema;

internal sealed class IntegerType<T>(long min, long max, string unit) : ScalarType<T>
    where T : struct, IBinaryInteger<T>
{
    public override string Unit => unit;

    public override string Range => string.Create(CultureInfo.InvariantCulture, $"{min} to {max}");

    public override string Show(T value) => value.ToString(null, CultureInfo.InvariantCulture);

    /// <summary>
    /// Converts an integer that is in range. The range is checked before the conversion, because a number outside it may not fit in the option's type.
    /// </summary>
    protected override bool TryConvert(TomlValue value, out T result)
    {
        long given = value is TomlInteger integer ? integer.Value : 0;
        result = given >= min && given <= max ? T.CreateChecked(given) : T.Zero;
        return value is TomlInteger && given >= min && given <= max;
    }

    protected override bool TryParse(string text, out T result)
    {
        string digits = text.Trim().Replace("_", "", StringComparison.Ordinal);
        return Array.Find(["0x", "&h", "#"], prefix => digits.StartsWith(prefix, StringComparison.OrdinalIgnoreCase)) is { } hex
            ? T.TryParse(digits[hex.Length..], NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out result)
            : T.TryParse(digits, NumberStyles.Integer, CultureInfo.InvariantCulture, out result);
    }

    protected override bool IsAllowed(T value) => long.CreateChecked(value) is var given && given >= min && given <= max;

    protected override string AllowedInsteadOf(TomlValue value) => value is TomlInteger ? Allowed : $"an integer, {Allowed}";
}

internal sealed class BooleanType : ScalarType<bool>
{
    public override string Range => "true or false";

    public override string Show(bool value) => value ? "true" : "false";

    protected override bool TryConvert(TomlValue value, out bool result)
    {
        result = value is TomlBoolean { Value: true };
        return value is TomlBoolean;
    }

    protected override bool TryParse(string text, out bool result) => bool.TryParse(text, out result);

    protected override bool IsAllowed(bool value) => true;
}

/// <summary>One of a fixed set of names. Case, '_' and '-' are ignored. Some names may also be given as numbers.</summary>
internal sealed class NameType<T>(params (string Name, int? Number, T Value)[] names) : ScalarType<T>
    where T : struct, Enum
{
    public override string Range => string.Join(", ", names.Select(n => n.Number is { } number ? $"{number} or \"{n.Name}\"" : $"\"{n.Name}\""));

    public override bool IsText => true;

    /// <summary>A hint that is appended to the error if the given number is one above the highest allowed number.</summary>
    public string? HintForNextNumber { get; init; }

    public override string Show(T value) =>
        names.FirstOrDefault(n => n.Value.Equals(value)).Name is { } name ? $"\"{name}\"" : value.ToString();

    protected override bool TryConvert(TomlValue value, out T result)
    {
        foreach ((string name, int? number, T meant) in names)
        {
            bool matches = value switch
            {
                TomlString text => OptionNames.Plain(text.Value) == OptionNames.Plain(name),
                TomlInteger integer => integer.Value == number,
                _ => false,
            };
            if (matches)
            {
                result = meant;
                return true;
            }
        }
        result = default;
        return false;
    }

    /// <summary>Tries the names and numbers that the file uses first, and then those of the enum itself.</summary>
    protected override bool TryParse(string text, out T result) =>
        TryConvert(
            long.TryParse(text, CultureInfo.InvariantCulture, out long number) ? new TomlInteger(default, number) : new TomlString(default, text), out result)
        || (Enum.TryParse(text, ignoreCase: true, out result) && IsAllowed(result));

    protected override bool IsAllowed(T value) => names.Any(n => n.Value.Equals(value));

    protected override string AllowedInsteadOf(TomlValue value) =>
        HintForNextNumber is { } hint && value is TomlInteger given && given.Value == names.Max(n => n.Number) + 1 ? $"{Allowed}. {hint}" : Allowed;
}

/// <summary>A string value. Null means that it is not set, which is allowed only if the value is not required.</summary>
internal abstract class TextType(bool isRequired) : ScalarType<string?>
{
    public sealed override bool IsText => true;

    public sealed override string Show(string? value) => value is null ? "none" : TomlText.Quote(value);

    protected sealed override bool TryConvert(TomlValue value, [MaybeNullWhen(false)] out string? result)
    {
        result = (value as TomlString)?.Value;
        return result is not null;
    }

    protected sealed override bool TryParse(string text, out string? result)
    {
        result = text;
        return true;
    }

    protected sealed override bool IsAllowed(string? value) => value is null ? !isRequired : IsFine(value);

    protected sealed override string AllowedInsteadOf(TomlValue value) => $"a string, {Allowed}";

    protected abstract bool IsFine(string value);
}

/// <param name="isRequired">Whether null is an error.</param>
/// <param name="allowsPortZero">
/// Whether port 0 is accepted, which lets the operating system choose the port. The cross-field checks allow it in a single-node cluster.
/// </param>
internal sealed class AddressType(bool isRequired, bool allowsPortZero = false) : TextType(isRequired)
{
    public override string Range => "HOST:PORT or [IPv6]:PORT, port 1 to 65535";

    public static bool HasPortZero(string? value) =>
        value is not null && value.EndsWith(":0", StringComparison.Ordinal) && NodeAddress.TryParse($"{value[..^1]}1", out _);

    /// <summary>Returns the host of an address, whose port may be 0, or null if the text is not an address.</summary>
    public static string? HostOf(string? value) =>
        NodeAddress.TryParse(HasPortZero(value) ? $"{value![..^1]}1" : value, out NodeAddress address) ? address.Host : null;

    protected override bool IsFine(string value) => NodeAddress.TryParse(value, out _) || (allowsPortZero && HasPortZero(value));
}

internal sealed class PathType(bool isRequired) : TextType(isRequired)
{
    public const int CharactersMax = 4096;

    public override string Range => "a path";

    protected override bool IsFine(string value) =>
        value.Length is > 0 and <= CharactersMax && !string.IsNullOrWhiteSpace(value) && !value.Contains('\0', StringComparison.Ordinal);
}

/// <summary>A name that can be used without escaping in file names, metrics and messages.</summary>
internal sealed class IdentifierType() : TextType(isRequired: false)
{
    public const int CharactersMax = 64;

    public override string Range => "1 to 64 letters, digits, '_', '-' and '.'";

    protected override bool IsFine(string value) =>
        value.Length is > 0 and <= CharactersMax && value.All(c => char.IsAsciiLetterOrDigit(c) || c is '_' or '-' or '.');
}
