using System.Reflection;
using System.Text;

namespace DEngine.Protocol.Services;

/// <summary>
/// Validates the names of state machines and their messages, and encodes the prefix that identifies a state machine: <c>[FF FF FF FF][u8 length][name]</c>.
/// </summary>
internal static class NamePrefix
{
    public const int NameLengthMax = 64;

    private const string Rule = "1 to 64 letters, digits, '_', '-' and '.'";

    private static ReadOnlySpan<byte> Mark => [0xFF, 0xFF, 0xFF, 0xFF];

    public static bool IsValid(ReadOnlySpan<char> name)
    {
        foreach (char sign in name)
        {
            if (!char.IsAsciiLetterOrDigit(sign) && sign is not ('_' or '-' or '.')) return false;
        }

        return name.Length is > 0 and <= NameLengthMax;
    }

    /// <exception cref="ArgumentException">The name is not valid.</exception>
    public static byte[] Of(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        return IsValid(name) ? [.. Mark, (byte)name.Length, .. Encoding.ASCII.GetBytes(name)]
            : throw new ArgumentException($"A state machine name must be {Rule}, not \"{name}\".", nameof(name));
    }

    public static int LengthOf(string name) => Mark.Length + 1 + name.Length;

    public static bool IsIn(ReadOnlySpan<byte> bytes) =>
        bytes.Length > Mark.Length && bytes.StartsWith(Mark) && bytes.Length > Mark.Length + bytes[Mark.Length];

    /// <summary>Returns whether the name in the prefix is empty. The bytes must begin with a prefix.</summary>
    public static bool IsEmptyIn(ReadOnlySpan<byte> bytes) => bytes[Mark.Length] == 0;

    /// <summary>Returns the name in the prefix. The bytes must begin with a prefix.</summary>
    public static string NameIn(ReadOnlySpan<byte> bytes) => Encoding.ASCII.GetString(bytes.Slice(Mark.Length + 1, bytes[Mark.Length]));

    /// <summary>Returns the bytes after the prefix. The bytes must begin with a prefix.</summary>
    public static ReadOnlySpan<byte> After(ReadOnlySpan<byte> bytes) => bytes[(Mark.Length + 1 + bytes[Mark.Length])..];

    /// <summary>Returns the message name of a command, query or event type. This uses reflection, so callers should cache the result.</summary>
    /// <exception cref="NotSupportedException">The name is not valid.</exception>
    public static string OfMessage(Type type)
    {
        string name = type.GetCustomAttribute<MessageNameAttribute>()?.Name ?? type.Name;
        return IsValid(name)
            ? name
            : throw new NotSupportedException($"The name of a message is {Rule}, not \"{name}\". Put [MessageName(\"Name\")] on {type.Name}.");
    }
}
