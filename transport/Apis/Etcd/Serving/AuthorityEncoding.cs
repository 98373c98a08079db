using System.Text;

namespace DEngine.Etcd.Serving;

/// <summary>
/// Decodes <c>:authority</c> into a valid host name, whatever it contains. etcdctl 3.4 sends a whole URL there, and client 3.5.0 sends a list of endpoints.
/// Kestrel would reset such a stream, and has no option to allow it. The node never uses the name.
/// </summary>
internal sealed class AuthorityEncoding : Encoding
{
    private static readonly AuthorityEncoding Instance = new();

    /// <summary>Selects this encoding for <c>:authority</c>. It is meant for Kestrel's <c>RequestHeaderEncodingSelector</c>.</summary>
    public static Encoding? Select(string header) => header == ":authority" ? Instance : null;

    public override int GetChars(byte[] bytes, int byteIndex, int byteCount, char[] chars, int charIndex)
    {
        for (int i = 0; i < byteCount; i++) chars[charIndex + i] = (char)bytes[byteIndex + i] is var letter && char.IsAsciiLetterOrDigit(letter) ? letter : '-';
        return byteCount;
    }

    public override int GetCharCount(byte[] bytes, int index, int count) => count;

    public override int GetMaxCharCount(int byteCount) => byteCount;

    public override int GetBytes(char[] chars, int charIndex, int charCount, byte[] bytes, int byteIndex) =>
        ASCII.GetBytes(chars, charIndex, charCount, bytes, byteIndex);

    public override int GetByteCount(char[] chars, int index, int count) => ASCII.GetByteCount(chars, index, count);

    public override int GetMaxByteCount(int charCount) => ASCII.GetMaxByteCount(charCount);
}
