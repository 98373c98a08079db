namespace DEngine.Simulation.Scenarios.Steps;

/// <summary>The command with which an operator gets the data out of a stopped node's directory.</summary>
internal enum OfflineTool
{
    /// <summary><c>dengine snapshot save --data-dir</c>, followed by a reset and a restore.</summary>
    Save,

    /// <summary><c>dengine snapshot save --data-dir --salvage</c>, followed by a reset and a restore.</summary>
    Salvage,

    /// <summary><c>dengine recover</c>.</summary>
    Recover,
}

/// <summary>What happens to the copy of a directory before a <see cref="DrillStep"/> reads it.</summary>
internal enum DrillFault
{
    Nothing,

    /// <summary>Page files are lost, corrupted or unreadable.</summary>
    Pages,

    /// <summary>A region of the log or of a snapshot is corrupted, or one of their files is lost.</summary>
    Log,

    /// <summary>The faults of both <see cref="Pages"/> and <see cref="Log"/>.</summary>
    Both,

    /// <summary>The files of a durable state machine are lost, corrupted or replaced.</summary>
    Machine,
}

/// <summary>An operator rehearses a disaster recovery on a copy of a node's data directory. The cluster is not affected.</summary>
/// <param name="Node">The node whose directory is copied, as if its process had just ended.</param>
/// <param name="Tool">The command that reads the copy.</param>
/// <param name="Fault">What happens to the copy first.</param>
/// <param name="Seed">Selects the details: where the fault strikes, the commands' options, and when they are interrupted.</param>
internal sealed record DrillStep(int Node, OfflineTool Tool, DrillFault Fault, long Seed) : NodeStep(Node);
