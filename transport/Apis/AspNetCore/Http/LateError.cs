using System.Buffers;
using System.Text.Json;

namespace DEngine.Server.Http;

/// <summary>
/// An error at the end of a backup whose status has been sent: HTTP/1.1 has no other place for it here. A client has to ask for it, because one that does not
/// check the backup would take the orderly end for success. An instance finds the error in a download.
/// </summary>
internal sealed class LateError
{
    public const string Header = "DEngine-Late-Error";
    public const string InBody = "body";

    /// <summary>A longer error is not found.</summary>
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

    /// <summary>Takes in the next bytes of the body.</summary>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        int count = Math.Min(bytes.Length, TailBytes);
        _tail.AsSpan(count).CopyTo(_tail);
        bytes[^count..].CopyTo(_tail.AsSpan(TailBytes - count));
    }

    /// <summary>The error as JSON; null: there is none. Ask only of a backup that is not whole, for a value may hold the same bytes.</summary>
    public byte[]? Find() => _tail.AsSpan().LastIndexOf(Mark) is >= 0 and var at ? _tail[(at + Mark.Length)..] : null;
}
