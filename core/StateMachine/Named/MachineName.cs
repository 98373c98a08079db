using System.ComponentModel;
using System.Text;

namespace DEngine.Core.StateMachine.Named;

/// <summary>
/// What precedes the commands and the snapshot pieces of a named state machine: <c>[FF FF FF FF][u8 length][name]</c>. No command and no piece of the key-value
/// store begins so.
/// </summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class MachineName
{
    private const int LengthMax = 64;

    private static ReadOnlySpan<byte> Mark => [0xFF, 0xFF, 0xFF, 0xFF];

    /// <summary>The bytes that stand for a name; a new array.</summary>
    /// <exception cref="ArgumentException">It is not 1 to 64 ASCII letters, digits, '_', '-' and '.'.</exception>
    public static byte[] ToPrefix(string name)
    {
        ArgumentNullException.ThrowIfNull(name);
        if (!IsValid(name))
            throw new ArgumentException($"The name of a state machine is 1 to {LengthMax} letters, digits, '_', '-' and '.', not \"{name}\".", nameof(name));
        return [.. Mark, (byte)name.Length, .. Encoding.ASCII.GetBytes(name)];
    }

    /// <summary>The name that a command or piece begins with; null: it is the key-value store's.</summary>
    public static string? Of(ReadOnlySpan<byte> bytes) => IsIn(bytes) ? Encoding.ASCII.GetString(bytes.Slice(Mark.Length + 1, bytes[Mark.Length])) : null;

    internal static bool IsValid(string name) =>
        name.Length is > 0 and <= LengthMax && name.All(sign => char.IsAsciiLetterOrDigit(sign) || sign is '_' or '-' or '.');

    internal static int PrefixLengthOf(string name) => Mark.Length + 1 + name.Length;

    internal static bool IsIn(ReadOnlySpan<byte> bytes) =>
        bytes.Length > Mark.Length && bytes.StartsWith(Mark) && bytes.Length > Mark.Length + bytes[Mark.Length];
}
