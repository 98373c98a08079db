using DEngine.Protocol.Primitives;

namespace DEngine.Network.Requests;

/// <summary>The front end through which a request has arrived.</summary>
internal enum RequestFrontEnd : byte
{
    Embedded,
    Native,
    Http,
    Grpc,
    Gateway,
}

/// <summary>Determines how the duration and the size of a method's requests are interpreted.</summary>
internal enum MethodKind : byte
{
    /// <summary>The request should get its response immediately. Its duration is measured, and it is logged if it is slow or large.</summary>
    Timed,

    /// <summary>The request may legitimately take long and be large, such as a backup or a membership change.</summary>
    Lengthy,

    /// <summary>
    /// The request waits for other clients until its caller leaves, such as a watch or a lock. A watch's events are counted as they are delivered.
    /// </summary>
    Waiting,

    /// <summary>A health check, a metrics scrape or a poll from the web UI. It does not count as client load, and a 503 is a normal response to it.</summary>
    Probe,
}

/// <summary>One method of one front end. Names come from the code and never from a request, so their number is bounded. Thread-safe.</summary>
internal sealed class RequestMethod
{
    public const int CountMax = 512;

    /// <summary>The name that is used for every path and message that no front end recognizes.</summary>
    public const string Other = "other";

    private static readonly Dictionary<(RequestFrontEnd, string), RequestMethod> Known = [];

    private RequestMethod(RequestFrontEnd frontEnd, string name, MethodKind kind, string? grpcType, int index) =>
        (FrontEnd, Name, Kind, GrpcType, Index) = (frontEnd, name, kind, grpcType, index);

    public RequestFrontEnd FrontEnd { get; }

    public string Name { get; }

    public MethodKind Kind { get; }

    /// <summary>The gRPC method type, such as "unary" or "bidi_stream", or null if the front end is not gRPC.</summary>
    public string? GrpcType { get; }

    /// <summary>A number below <see cref="CountMax"/>, which is the same for all nodes in the process.</summary>
    public int Index { get; }

    /// <summary>Returns the method with this name, and creates it if necessary. This takes a lock, so a front end should cache the result.</summary>
    public static RequestMethod Of(RequestFrontEnd frontEnd, string name, MethodKind kind = MethodKind.Timed, string? grpcType = null)
    {
        lock (Known)
        {
            if (Known.TryGetValue((frontEnd, name), out RequestMethod? known)) return known;
            Invariant.Holds(Known.Count < CountMax, "the front ends have a bounded number of methods");
            return Known[(frontEnd, name)] = new RequestMethod(frontEnd, name, kind, grpcType, Known.Count);
        }
    }
}
