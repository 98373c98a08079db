using System.Globalization;
using System.Text;

namespace DEngine.Server.Tests.Torture.Checking;

/// <summary>
/// Creates the values that the torture test writes, and short tags that stand for them in the model. Every value begins with the number of
/// the call that writes it, so the checker can tell which call created a revision.
/// </summary>
internal static class Values
{
    public const int BytesMax = 128 << 10;

    private const int NumberDigits = 9, HeadBytes = NumberDigits + 3;

    private static readonly byte[] Filler = new Random(0).GetItems("abcdefghijklmnopqrstuvwxyz0123456789"u8, 2 * BytesMax);

    /// <summary>Creates a value with a unique head, which consists of the call's number and the value's position within the call.</summary>
    public static byte[] Make(long call, int part = 0, int fillerBytes = 0) =>
        [.. Encoding.ASCII.GetBytes($"{call:D9}.{part:D2}"), .. Filler.AsSpan((int)(((call * 7919) + part) % BytesMax), fillerBytes)];

    /// <summary>Returns the value's head, the length of the rest, and a hash. Tags sort as their values do, because heads differ.</summary>
    public static string TagOf(ReadOnlySpan<byte> value)
    {
        if (value.Length <= HeadBytes) return Encoding.ASCII.GetString(value);
        HashCode hash = default;
        hash.AddBytes(value);
        return $"{Encoding.ASCII.GetString(value[..HeadBytes])}+{value.Length - HeadBytes}#{hash.ToHashCode():x8}";
    }

    public static long LengthOf(string tag) =>
        tag.Length <= HeadBytes ? tag.Length : HeadBytes + long.Parse(tag.Split('+', '#')[1], CultureInfo.InvariantCulture);

    public static long? WriterOf(string? tag) =>
        tag?.Length >= NumberDigits && long.TryParse(tag.AsSpan(0, NumberDigits), CultureInfo.InvariantCulture, out long call) ? call : null;
}
