using System.Diagnostics;
using DEngine.Network.Access;
using DEngine.Network.Requests;

namespace DEngine.Server.Http;

/// <summary>
/// What the handlers of a request over HTTP or gRPC find out for the <see cref="RequestMeter"/>. It is a feature of the request, and is used again for the next
/// one of its connection or stream.
/// </summary>
internal sealed class RequestNotes : IRequestSubject
{
    private HttpContext? _context;
    private long _startedAt;

    /// <summary>Null: the request has not been routed.</summary>
    public RequestMethod? Method { get; set; }

    /// <summary>Null: the HTTP status tells it.</summary>
    public RequestOutcome? Outcome { get; set; }

    /// <inheritdoc cref="IRequestSubject.Key"/>
    public ReadOnlyMemory<byte> Key { get; set; }

    /// <summary>That have been read and written.</summary>
    public long Bytes { get; set; }

    Caller IRequestSubject.Caller => Callers.Of(_context!);

    ReadOnlySpan<byte> IRequestSubject.Key => Key.Span;

    /// <summary>Null: the request has come to the application's own web server.</summary>
    public static RequestNotes? Of(HttpContext context) => context.Features.Get<RequestNotes>();

    public void Begin(HttpContext context) => (_context, _startedAt, Method, Outcome, Bytes) = (context, Stopwatch.GetTimestamp(), null, null, 0);

    /// <summary>Counts the request, unless the node is still starting.</summary>
    public void End(NodeHandle node, RequestMethod method, RequestOutcome outcome, int status)
    {
        node.Parts?.View.Metrics.Requests.Record(method, outcome, Stopwatch.GetElapsedTime(_startedAt), Bytes, this, status);
        (_context, Key) = (null, default);
    }
}
