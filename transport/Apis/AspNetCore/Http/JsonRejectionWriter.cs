using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Net;
using System.Text;
using Microsoft.AspNetCore.Connections;

namespace DEngine.Server.Http;

/// <summary>
/// Wraps the output of one connection, to add a JSON body to Kestrel's own rejections. Kestrel rejects malformed HTTP with an empty body, and has no way to
/// supply one. Anything that it writes while no handler is running is such a rejection.
/// </summary>
internal sealed class JsonRejectionWriter(IDuplexPipe transport, RequestNotes notes, Action<int> onRejection) : PipeWriter, IDuplexPipe
{
    private const string NoBody = "Content-Length: 0\r\n";

    private readonly PipeWriter _output = transport.Output;
    private ArrayBufferWriter<byte>? _rejection;

    /// <summary>True from the moment a request is passed to its handler until its response has been written.</summary>
    public bool IsHandled
    {
        get;
        set
        {
            if (value) Requests++;
            field = value;
        }
    }

    /// <summary>The number of requests that have been passed to their handlers.</summary>
    public long Requests { get; private set; }

    public PipeReader Input { get; } = transport.Input;

    public PipeWriter Output => this;

    public override bool CanGetUnflushedBytes => _output.CanGetUnflushedBytes;

    public override long UnflushedBytes => _output.UnflushedBytes;

    private ArrayBufferWriter<byte> Rejection => _rejection ??= new ArrayBufferWriter<byte>();

    public static ConnectionDelegate Around(ConnectionDelegate next, HttpCounting counting) => async connection =>
    {
        RequestNotes notes = new();
        JsonRejectionWriter rejectionWriter =
            new(connection.Transport, notes, status => counting.OnMalformed(Callers.OriginOf((connection.RemoteEndPoint as IPEndPoint)?.Address), status));
        connection.Features.Set(notes);
        connection.Transport = rejectionWriter;
        connection.Features.Set(rejectionWriter);
        await next(connection).ConfigureAwait(false);
        rejectionWriter.WriteRejection();
    };

    public override Memory<byte> GetMemory(int sizeHint = 0) => IsHandled ? _output.GetMemory(sizeHint) : Rejection.GetMemory(sizeHint);

    public override Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public override void Advance(int bytes)
    {
        notes.Bytes += bytes;
        if (IsHandled)
            _output.Advance(bytes);
        else
            Rejection.Advance(bytes);
    }

    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        WriteRejection();
        return _output.FlushAsync(cancellationToken);
    }

    public override void CancelPendingFlush() => _output.CancelPendingFlush();

    public override void Complete(Exception? exception = null)
    {
        WriteRejection();
        _output.Complete(exception);
    }

    private void WriteRejection()
    {
        if (_rejection is null)
            return;
        string head = Encoding.Latin1.GetString(_rejection.WrittenSpan);
        _rejection = null;
        if (head.Split(' ', 3) is ["HTTP/1.1", var status, _] && head.Contains(NoBody, StringComparison.Ordinal))
        {
            (string code, string message) = status switch
            {
                "405" => ("method_not_allowed", "the HTTP method is not allowed for this request target"),
                "408" => (ErrorCodes.InvalidRequest, "timed out while waiting for the request"),
                "413" => (ErrorCodes.TooLarge, "the request body exceeds the maximum request size"),
                "414" => (ErrorCodes.TooLarge, "the URL is too long"),
                "431" => (ErrorCodes.TooLarge, "the request headers are too large, or there are too many of them"),
                "505" => (ErrorCodes.InvalidRequest, "this HTTP version is not supported; use HTTP/1.1"),
                _ => (ErrorCodes.InvalidRequest, "malformed HTTP/1.1 request: percent-encode the URL, and send one Host header and at most one Content-Length"),
            };
            onRejection(int.Parse(status, CultureInfo.InvariantCulture));
            string body = $"{{\"error\":\"{code}\",\"message\":\"{message}\"}}\n";
            head = head.Replace(NoBody, $"Content-Length: {body.Length}\r\nContent-Type: {ApiResponse.Json}\r\n", StringComparison.Ordinal) + body;
        }
        _output.Write(Encoding.Latin1.GetBytes(head));
    }
}
