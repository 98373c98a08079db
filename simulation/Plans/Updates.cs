namespace DEngine.Simulation.Plans;

/// <summary>What the operator does about node releases and the feature level while faults are injected.</summary>
internal enum Updates : byte
{
    None,

    /// <summary>The operator requests the newest feature level until the cluster has it.</summary>
    Upgrade,

    /// <summary>The operator also upgrades nodes and rolls them back, before and after the feature level is raised.</summary>
    Rolling,
}
