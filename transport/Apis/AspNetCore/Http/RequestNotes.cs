using System.Diagnostics;
using DEngine.Network.Access;
using DEngine.Network.Requests;

namespace DEngine.Server.Http;

/// <summary>
/// Collects what the handlers of an HTTP or gRPC request learn about it, for the <see cref="RequestMeter"/>. It is a feature of the request, and is reused for
/// the next request on the same connection or stream.
/// </summary>
internal sealed class RequestNotes : IRequestSubject
{
    private HttpContext? _context;
    private long _startedAt;

    /// <summary>The request's method, or null if the request has not been routed.</summary>
    public RequestMethod? Method { get; set; }

    /// <summary>The request's outcome, or null if it follows from the HTTP status code.</summary>
    public RequestOutcome? Outcome { get; set; }

    /// <inheritdoc cref="IRequestSubject.Key"/>
    public ReadOnlyMemory<byte> Key { get; set; }

    /// <summary>The number of bytes that have been read and written.</summary>
    public long Bytes { get; set; }

    Caller IRequestSubject.Caller => Callers.Of(_context!);

    ReadOnlySpan<byte> IRequestSubject.Key => Key.Span;

    /// <summary>Returns a request's notes, or null if the request arrived at the application's own web server.</summary>
    public static RequestNotes? Of(HttpContext context) => context.Features.Get<RequestNotes>();

    public void Begin(HttpContext context) => (_context, _startedAt, Method, Outcome, Bytes) = (context, Stopwatch.GetTimestamp(), null, null, 0);

    /// <summary>Counts the request, unless the node is still starting.</summary>
    public void End(NodeHandle node, RequestMethod method, RequestOutcome outcome, int status)
    {
        node.Parts?.View.Metrics.Requests.Record(method, outcome, Stopwatch.GetElapsedTime(_startedAt), Bytes, this, status);
        (_context, Key) = (null, default);
    }
}
