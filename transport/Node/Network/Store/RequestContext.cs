using System.Runtime.CompilerServices;
using DEngine.Network.Access;
using DEngine.Network.Requests;

namespace DEngine.Network.Service;

/// <summary>The context that a front end adds to a request.</summary>
/// <param name="Caller">The caller that sends the request.</param>
internal readonly record struct RequestContext(Caller Caller)
{
    /// <summary>The context of the application that embeds the node.</summary>
    public static RequestContext Embedded => new(Caller.Trusted) { CountedAs = RequestFrontEnd.Embedded };

    /// <summary>The context for a step of an admin request, which its own front end has already counted.</summary>
    public static RequestContext Internal => new(Caller.Trusted);

    /// <summary>
    /// The front end under which the service counts the request. If it is null, the front end counts the request itself, because one of its requests may
    /// consist of several of the service's.
    /// </summary>
    public RequestFrontEnd? CountedAs { get; init; }

    /// <summary>
    /// A flag that the steps of one front end request share, so that the caller's rate limit counts the request once, and never rejects it halfway. If it is
    /// null, each step counts.
    /// </summary>
    public StrongBox<bool>? IsWithinRate { get; init; }

    /// <summary>The term in which this node must be the leader for a write to be proposed, or 0 if any leader may accept it.</summary>
    public long Fence { get; init; }

    /// <summary>Whether the caller can switch to another node. If so, its watches end when this node falls behind.</summary>
    public bool IsRemote { get; init; }

    /// <summary>
    /// Identifies the connection, whose watches are counted together when the node reaches its watch limit. It is null for the embedding application.
    /// </summary>
    public object? Connection { get; init; }

    /// <summary>Whether reads get the consistency that they request, regardless of <c>allow_client_override</c>.</summary>
    public bool InsistsOnConsistency { get; init; }

    /// <summary>
    /// A write completes only after this node has applied it, as in etcd. Eventual reads then see the caller's own writes, so they never ask the leader, not
    /// even about a revision that this node has not reached.
    /// </summary>
    public bool ReadsOwnWrites { get; init; }
}
