using System.Buffers.Binary;
using System.Text;

namespace DEngine.Network;

/// <summary>The minimal subset of HTTP/2 (RFC 9113) that a port needs to reject a connection without the HTTP server.</summary>
internal static class Http2Rejection
{
    private const int PrefaceBytes = 24;
    private const int FrameHeadBytes = 9;
    private const byte Data = 0, Headers = 1, ResetStream = 3, Settings = 4, GoAwayFrame = 7;
    private const byte EndStream = 1, Acknowledge = 1, EndHeaders = 4;
    private const byte NoError = 0, RejectedStream = 7;

    /// <summary>
    /// Returns the rejection for a gRPC client, which then tries another node: an empty SETTINGS frame, followed by GOAWAY with the reason (section 6.8).
    /// </summary>
    public static byte[] GoAway(string reason) => [.. Frame(Settings, 0, 0, []), .. GoAwayAfter(0, RejectedStream, Encoding.UTF8.GetBytes(reason))];

    /// <summary>
    /// Waits for the first request, and responds to it with 401. This is for curl and browsers, which do not show the reason in a GOAWAY frame.
    /// </summary>
    /// <param name="stream">The stream with the rest of what the client sends.</param>
    /// <param name="received">The bytes that have already been read from the stream, starting with the preface.</param>
    /// <param name="json">The response body, which must fit into one frame.</param>
    /// <param name="deadline">The deadline, which also covers the frames before and after the request.</param>
    public static async Task RespondUnauthorizedAsync(Stream stream, ReadOnlyMemory<byte> received, byte[] json, CancellationToken deadline)
    {
        await stream.WriteAsync(Frame(Settings, 0, 0, []), deadline).ConfigureAwait(false);
        byte[] buffer = new byte[1024];
        for (int skipped = PrefaceBytes; ; skipped = BinaryPrimitives.ReadInt32BigEndian(buffer) >>> 8)
        {
            for (; skipped > 0; skipped -= buffer.Length) await ReadAsync(Math.Min(skipped, buffer.Length)).ConfigureAwait(false);
            await ReadAsync(FrameHeadBytes).ConfigureAwait(false);
            if (buffer[3] == Headers) break;
        }

        // Literal values for the names 8 (:status) and 31 (content-type) of the static table (RFC 7541, section 6.2.2).
        byte[] fields = [8, 3, .. "401"u8, 15, 31 - 15, 16, .. "application/json"u8];
        int request = BinaryPrimitives.ReadInt32BigEndian(buffer.AsSpan(5)) & int.MaxValue;

        // GOAWAY comes first, or the client might begin its next request on this connection. A client that is still sending a body is told to stop (RFC 9113,
        // section 8.1).
        byte[] response =
        [
            .. Frame(Settings, Acknowledge, 0, []), .. GoAwayAfter(request, NoError, []),
            .. Frame(Headers, EndHeaders, request, fields), .. Frame(Data, EndStream, request, json),
            .. (buffer[4] & EndStream) == 0 ? Frame(ResetStream, 0, request, [0, 0, 0, NoError]) : [],
        ];
        await stream.WriteAsync(response, deadline).ConfigureAwait(false);

        // Wait for the client to close the connection, because the .NET client discards a response that it has not read when the connection ends.
        while (await stream.ReadAsync(buffer, deadline).ConfigureAwait(false) > 0) await Task.Yield();

        ValueTask ReadAsync(int count)
        {
            int known = Math.Min(count, received.Length);
            received[..known].CopyTo(buffer);
            received = received[known..];
            return known == count ? ValueTask.CompletedTask : stream.ReadExactlyAsync(buffer.AsMemory(known..count), deadline);
        }
    }

    private static byte[] GoAwayAfter(int lastStream, byte error, ReadOnlySpan<byte> reason)
    {
        byte[] payload = [0, 0, 0, 0, 0, 0, 0, error, .. reason];
        BinaryPrimitives.WriteInt32BigEndian(payload, lastStream);
        return Frame(GoAwayFrame, 0, 0, payload);
    }

    private static byte[] Frame(byte type, byte flags, int stream, ReadOnlySpan<byte> payload)
    {
        byte[] frame = [0, (byte)(payload.Length >> 8), (byte)payload.Length, type, flags, 0, 0, 0, 0, .. payload];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(5), stream);
        return frame;
    }
}
