using System.Buffers;
using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>
/// Reports an error at the end of a backup download whose status code has already been sent, because HTTP/1.1 has no other place for it here. A client must opt
/// in, because a client that does not verify the backup would mistake the orderly end for success. An instance of this class finds the error in a download.
/// </summary>
internal sealed class LateError
{
    public const string Header = "DEngine-Late-Error";
    public const string InBody = "body";

    /// <summary>The number of trailing bytes that are kept. A longer error is not found.</summary>
    private const int TailBytes = 16 << 10;

    private readonly byte[] _tail = new byte[TailBytes];

    private static ReadOnlySpan<byte> Mark => "\nDEngine-Late-Error\n"u8;

    public static bool IsAskedFor(HttpRequest request) => request.Headers[Header] == InBody;

    public static ReadOnlyMemory<byte> Encode(ApiError error)
    {
        ArrayBufferWriter<byte> bytes = new();
        bytes.Write(Mark);
        using (Utf8JsonWriter json = new(bytes, ApiResponse.WriterOptions))
        {
            json.WriteStartObject();
            ApiResponse.WriteError(json, error);
            json.WriteEndObject();
        }

        bytes.Write("\n"u8);
        return bytes.WrittenMemory;
    }

    /// <summary>Processes the next bytes of the body.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        int count = Math.Min(bytes.Length, TailBytes);
        _tail.AsSpan(count).CopyTo(_tail);
        bytes[^count..].CopyTo(_tail.AsSpan(TailBytes - count));
    }

    /// <summary>
    /// Returns the error as JSON, or null if there is none. Call it only for an incomplete backup, because a stored value may contain the same marker.
    /// </summary>
    public byte[]? Find() => _tail.AsSpan().LastIndexOf(Mark) is >= 0 and var at ? _tail[(at + Mark.Length)..] : null;
}
