using DEngine.Core.Service;
using DEngine.Engine;
using DEngine.Load;
using DEngine.Network.Access;
using DEngine.Network.Limits;
using DEngine.Network.Service;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Messages;
using DEngine.Store.Browsing;

namespace DEngine.Store;

/// <summary>Gives the front ends access to the node's key-value store: a client for each caller, and the other data that responses need. Thread-safe.</summary>
/// <param name="service">The service to which every front end sends its requests.</param>
/// <param name="watches">The watch hub, or null if the node has no store.</param>
/// <param name="metrics">The metrics, which report whether the node is a witness.</param>
internal sealed class NodeStore(StoreService service, WatchHub? watches, EngineMetrics metrics)
{
    private readonly EngineClient?[] _anonymous = new EngineClient?[2];

    public StoreService Service => service;

    /// <summary>The application's own client, for which no permissions are checked.</summary>
    public EngineClient Client { get; } = new(service, RequestContext.Embedded);

    public BrowseService Browsing => new(service);

    /// <summary>The survey of the store's data, or null if the node has no store.</summary>
    public DataSurvey? DataSurvey { get; } = service.Store is { } store ? new DataSurvey(store) : null;

    public bool HasKeys => service.Store is not null && !metrics.IsWitness;

    /// <inheritdoc cref="ReadRule.Strong"/>
    public ReadConsistency StrongConsistency => service.Reads.Strong;

    /// <summary>
    /// The revision of the last change that this node has applied, or 1 if the node has no store. The start of a lineage counts as a change, so that the
    /// revision in the etcd API jumps before the first write.
    /// </summary>
    /// <exception cref="NotReadyException">The node has stopped.</exception>
    public long Revision => watches?.Newest is { } root ? Math.Max(root.StoreRevision, Jumps.StartOfLineageAt(root.AppliedIndex)) : 1;

    /// <summary>The lineages of the entries that this node has applied. Get them after a read, so that they cover its result.</summary>
    public RevisionJumps Jumps => Service.Loop.Jumps;

    public int WatchCount => watches?.Count ?? 0;

    /// <summary>The owner and the address of each open watch.</summary>
    public IEnumerable<(Owner Owner, string Origin)> WatchOwners => (watches?.List() ?? []).Select(static watch => (watch.Owner, watch.Origin));

    /// <summary>Returns whether a read that requests this consistency level gets it.</summary>
    public bool Grants(ReadConsistency asked) => service.Reads.Of(asked) == asked;

    /// <summary>Returns a client with the permissions of a remote caller.</summary>
    /// <remarks>
    /// While authentication is off, anonymous callers share one client, so that their lease renewals are batched. A request that may open a watch specifies its
    /// <see cref="RequestContext.Connection"/>, and gets its own client.
    /// </remarks>
    public IKeyValueClient ClientFor(Caller caller, bool followsEtcd = false, string? connection = null, bool isWithinRate = false)
    {
        if (!caller.IsAnonymous || service.Access.IsEnabled || connection is not null) return Create(caller);
        return _anonymous[followsEtcd ? 1 : 0] ??= Create(Caller.From(origin: ""));

        EngineClient Create(Caller asking) => new(service, new RequestContext(asking)
        {
            IsRemote = true,
            InsistsOnConsistency = followsEtcd,
            ReadsOwnWrites = followsEtcd,
            Connection = connection,
            IsWithinRate = service.Rates.MayReject ? new(isWithinRate) : null,
        });
    }

    /// <summary>
    /// Returns a client for a service that may write only while this node leads in <paramref name="term"/>. A term of 0 means that the client is not fenced.
    /// </summary>
    public EngineClient ClientFencedBy(long term) => term == 0 ? Client : new(service, RequestContext.Embedded with { Fence = term });
}
