namespace DEngine.Core.Nodes;

/// <summary>What a node that is behind does at present.</summary>
internal enum LagStage : byte
{
    /// <summary>The node keeps up, or knows of nothing that is on its way.</summary>
    None,

    /// <summary>The node knows no leader, and asks its peers for the entries of a gap in its log.</summary>
    FillsGap,

    /// <summary>The leader's entries do not follow on this log. The leader sends earlier entries next, or prepares its state.</summary>
    AwaitsLeader,

    ReceivesState,

    /// <summary>The leader's state has come whole, and is read into memory and pages.</summary>
    BuildsState,

    /// <summary>The leader's state has come whole and was of no use. The leader sends it again and again.</summary>
    RefusesState,

    AppliesEntries,
}
