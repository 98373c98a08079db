using System.Buffers.Text;
using System.Text;
using System.Text.Unicode;

namespace DEngine.Server.Http;

/// <summary>
/// The parameters of a query string, decoded to bytes because a key need not be text (<c>key=%FF</c>). As in bodies, an unknown or repeated parameter is an
/// error.
/// </summary>
internal sealed class QueryText : NamedFields
{
    private readonly List<(string Name, byte[] Value)> _parameters = [];

    /// <param name="query">The raw query string, with or without its question mark.</param>
    /// <param name="allowed">The allowed parameter names.</param>
    /// <exception cref="ApiException">The query string has an unknown, repeated or malformed parameter.</exception>
    public QueryText(string? query, params ReadOnlySpan<string> allowed)
    {
        ReadOnlySpan<char> rest = query.AsSpan().TrimStart('?');
        foreach (Range part in rest.Split('&'))
        {
            ReadOnlySpan<char> pair = rest[part];
            if (pair.IsEmpty)
                continue;

            int equals = pair.IndexOf('=');
            string name = Encoding.UTF8.GetString(Decode(equals < 0 ? pair : pair[..equals]));
            if (!allowed.Contains(name))
                throw Invalid($"\"{name}\" is not a parameter of this request; expected: {(allowed.IsEmpty ? "none" : string.Join(", ", allowed.ToArray()))}");
            if (Find(name) is not null)
                throw Invalid($"{name} is given twice");
            _parameters.Add((name, Decode(equals < 0 ? [] : pair[(equals + 1)..])));
        }
    }

    public IEnumerable<string> Names => _parameters.Select(static parameter => parameter.Name);

    public override byte[]? Find(string name)
    {
        foreach ((string known, byte[] value) in _parameters)
        {
            if (known == name)
                return value;
        }
        return null;
    }

    public byte[] Require(string name) => Find(name) ?? throw Invalid($"{name} is missing: add {name}=… to the query");

    public override bool Flag(string name) =>
        FindText(name) is { } text && (bool.TryParse(text, out bool flag) ? flag : throw Invalid($"{name} must be true or false"));

    protected override bool Has(string name) => Find(name) is not null;

    protected override long? WholeNumberOf(string name) =>
        Find(name) is { } text && Utf8Parser.TryParse(text, out long number, out int read) && read == text.Length ? number : null;

    private static byte[] Decode(ReadOnlySpan<char> text)
    {
        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text)];
        int length = 0;
        for (int i = 0; i < text.Length; i++)
        {
            char c = text[i];
            if (c == '%')
            {
                if (i + 2 >= text.Length
                    || !byte.TryParse(text.Slice(i + 1, 2), System.Globalization.NumberStyles.AllowHexSpecifier, null, out bytes[length++]))
                    throw Invalid("a % in the query must be followed by two hexadecimal digits; a % itself is written %25");
                i += 2;
            }
            else if (char.IsAscii(c))
            {
                bytes[length++] = c == '+' ? (byte)' ' : (byte)c;
            }
            else
            {
                _ = Utf8.FromUtf16(text.Slice(i, char.IsHighSurrogate(c) && i + 1 < text.Length ? 2 : 1), bytes.AsSpan(length), out int read, out int written);
                i += read - 1;
                length += written;
            }
        }
        return bytes[..length];
    }
}
