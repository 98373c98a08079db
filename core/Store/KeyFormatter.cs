namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>Formats a key for human-readable text.</summary>
internal static class KeyFormatter
{
    private const int BytesMax = 200;

    /// <summary>Percent-encodes the start of a key as in a URL, so that no key can inject a line.</summary>
    public static string Of(ReadOnlySpan<byte> key) => string.Concat(key[..Math.Min(key.Length, BytesMax)].ToArray().Select(
        static part => part is > 0x20 and < 0x7F and not (byte)'%' ? $"{(char)part}" : $"%{part:X2}"));
}
