namespace DEngine.Simulation.Plans;

/// <summary>What an operator does about programs and the feature level while faults go on.</summary>
internal enum Updates : byte
{
    None,

    /// <summary>Asks for the newest level until the cluster has it.</summary>
    Upgrade,

    /// <summary>Also updates nodes and puts them back, before and after the level has risen.</summary>
    Rolling,
}
