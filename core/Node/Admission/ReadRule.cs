using DEngine.Protocol.Messages;

namespace DEngine.Core.Service;

/// <summary>The consistency that a read gets, by <c>raft.read_consistency</c>.</summary>
/// <param name="Default">For a read that asks for none.</param>
/// <param name="AllowsOverride">False: also for those that do.</param>
internal readonly record struct ReadRule(ReadConsistency Default, bool AllowsOverride)
{
    /// <summary>For what must hold every acknowledged write, whatever the default is.</summary>
    public ReadConsistency Strong => Default == ReadConsistency.Lease ? ReadConsistency.Lease : ReadConsistency.Linearizable;

    /// <param name="asked">Null: nothing.</param>
    /// <param name="insists">The caller's protocol fixes the consistency of each read, as etcd's does.</param>
    public ReadConsistency Of(ReadConsistency? asked, bool insists = false) => (AllowsOverride || insists) && asked is { } consistency ? consistency : Default;
}
