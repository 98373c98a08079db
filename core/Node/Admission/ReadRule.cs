using DEngine.Protocol.Messages;

namespace DEngine.Core.Service;

/// <summary>Chooses the consistency of a read, according to <c>raft.read_consistency</c>.</summary>
/// <param name="Default">The consistency of a read that requests none.</param>
/// <param name="AllowsOverride">Whether a read may request another consistency. If false, the default also applies to reads that do.</param>
internal readonly record struct ReadRule(ReadConsistency Default, bool AllowsOverride)
{
    /// <summary>The consistency for a read that must see every acknowledged write, regardless of the default.</summary>
    public ReadConsistency Strong => Default == ReadConsistency.Lease ? ReadConsistency.Lease : ReadConsistency.Linearizable;

    /// <param name="asked">The requested consistency, or null if none was requested.</param>
    /// <param name="insists">Whether the caller's protocol dictates the consistency of each read, as etcd's does.</param>
    public ReadConsistency Of(ReadConsistency? asked, bool insists = false) => (AllowsOverride || insists) && asked is { } consistency ? consistency : Default;
}
