using DEngine.Protocol.Primitives;

namespace DEngine.Network.Requests;

/// <summary>The way by which a request has come.</summary>
internal enum RequestFace : byte
{
    Embedded,
    Native,
    Http,
    Grpc,
    Gateway,
}

/// <summary>What the duration and the size of a method's requests say.</summary>
internal enum MethodKind : byte
{
    /// <summary>It should be answered at once. Its duration is measured, and a slow or large request is logged.</summary>
    Timed,

    /// <summary>It may rightly take long and be large, such as a backup or a change of members.</summary>
    Lengthy,

    /// <summary>It waits for other clients until its caller leaves, such as a watch or a lock. A watch's events are counted as they are delivered.</summary>
    Waiting,

    /// <summary>A health check, a scrape or a poll of the live page. It is no client's load, and its 503 is an answer.</summary>
    Probe,
}

/// <summary>One method of one face. Names come from the code and never from a request, so their number is bounded. Any thread.</summary>
internal sealed class RequestMethod
{
    public const int CountMax = 512;

    /// <summary>Stands for every path and message that no face knows.</summary>
    public const string Other = "other";

    private static readonly Dictionary<(RequestFace, string), RequestMethod> Known = [];

    private RequestMethod(RequestFace face, string name, MethodKind kind, string? grpcType, int index) => (Face, Name, Kind, GrpcType, Index) = (face, name, kind, grpcType, index);

    public RequestFace Face { get; }

    public string Name { get; }

    public MethodKind Kind { get; }

    /// <summary>Such as "unary" or "bidi_stream"; null: the face is not gRPC.</summary>
    public string? GrpcType { get; }

    /// <summary>Below <see cref="CountMax"/>, and the same for all nodes of the process.</summary>
    public int Index { get; }

    /// <summary>It takes a lock, so a face keeps the result.</summary>
    public static RequestMethod Of(RequestFace face, string name, MethodKind kind = MethodKind.Timed, string? grpcType = null)
    {
        lock (Known)
        {
            if (Known.TryGetValue((face, name), out RequestMethod? known)) return known;
            Invariant.Holds(Known.Count < CountMax, "the faces have a bounded number of methods");
            return Known[(face, name)] = new RequestMethod(face, name, kind, grpcType, Known.Count);
        }
    }
}
