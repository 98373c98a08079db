using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Control;
using DEngine.Core.StateMachine.Replicas;
using DEngine.Protocol.Primitives;
using DEngine.Simulation.Invariants;

namespace DEngine.Simulation.Machines.Catalog;

/// <summary>
/// Deploys defective builds of the <see cref="CatalogService"/>, and checks that they change nothing that a caller was told (U18). A faulty build differs only
/// at entries that a leader with another build has applied, so the reference replica always has the results that must stand.
/// </summary>
internal sealed class CatalogRollout(MachineForms forms)
{
    private const double DefectChance = 0.4, ChangedDefaultShare = 0.25;

    /// <summary>The first node that applies an entry decides whether a faulty build differs there.</summary>
    private readonly Dictionary<LogPosition, bool> _differs = [];
    private bool _hasRecordedDefaults, _hasDiffered;

    /// <summary>Whether an operator has chosen a node's state, which may be that of a faulty build.</summary>
    public bool HasAdopted { get; set; }

    /// <summary>Returns a defective build for a node that starts, or null if it gets a correct one.</summary>
    /// <param name="random">The random stream of the process.</param>
    /// <param name="mayLoseEntries">Whether the cluster may lose the entry that has recorded the defaults. It would then accept changed ones.</param>
    public ICatalogService? PickDefective(ref DeterministicRandom random, bool mayLoseEntries)
    {
        if (!forms.HasDefectiveBuilds || !random.Chance(DefectChance)) return null;
        if (_hasRecordedDefaults && !mayLoseEntries && random.Chance(ChangedDefaultShare)) return CatalogService.Create(CatalogBuild.ChangedDefault, forms);
        ICatalogService faulty = CatalogService.Create(CatalogBuild.Faulty, forms);
        faulty.DiffersAt = context =>
        {
            bool differs = _differs.GetValueOrDefault(new LogPosition(context.Term, context.Index));
            _hasDiffered |= differs;
            return differs;
        };
        return faulty;
    }

    /// <param name="context">The entry that a node is about to apply.</param>
    /// <param name="replica">That node's replica.</param>
    /// <param name="isLeader">Whether the node is the leader of the entry's term.</param>
    public void OnApplying(in ApplyContext context, Replica replica, bool isLeader)
    {
        _hasRecordedDefaults |= !replica.Record.Code.Defaults.IsEmpty;
        bool differs = isLeader && replica.IsRunning && replica.BuildInEffect != 0 && replica.Code!.Build != (ulong)CatalogBuild.Faulty;
        _ = _differs.TryAdd(new LogPosition(context.Term, context.Index), differs);
    }

    /// <summary>Checks that only a provisional replica serves a state that a faulty build has computed.</summary>
    public void OnPublished(NodeId node, ICatalogService service, bool isProvisional)
    {
        if (service.Contents.IsTainted && !isProvisional && !HasAdopted)
            throw new ViolationException($"OWN {node} has accepted the results of a faulty build in place of the leader's (U18)");
    }

    /// <summary>Returns whether the builds explain a halt. A replica whose state is correct must never be found to differ.</summary>
    /// <param name="fault">The replica's fault, or null if the replicas dispute the state.</param>
    /// <param name="service">The replica's service.</param>
    public bool Explains(MachineFault? fault, ICatalogService service) => fault?.Kind switch
    {
        null => _hasDiffered,
        HaltKind.Unconfirmed => true,
        HaltKind.Differs => service.Contents.IsTainted || (HasAdopted && _hasDiffered),
        HaltKind.ChangedDefault => service.Build == CatalogBuild.ChangedDefault,
        _ => false,
    };
}
