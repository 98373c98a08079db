namespace DEngine.Core.StateMachine.KeyValue;

/// <summary>A key in a text for people.</summary>
internal static class ShownKey
{
    private const int BytesMax = 200;

    /// <summary>As in a URL, so that no key can forge a line.</summary>
    public static string Of(ReadOnlySpan<byte> key) => string.Concat(key[..Math.Min(key.Length, BytesMax)].ToArray().Select(
        static part => part is > 0x20 and < 0x7F and not (byte)'%' ? $"{(char)part}" : $"%{part:X2}"));
}
