namespace DEngine.Core.Nodes;

/// <summary>What a lagging node is currently doing to catch up.</summary>
internal enum LagStage : byte
{
    /// <summary>The node is keeping up, or does not know of any data that it is about to receive.</summary>
    None,

    /// <summary>The node knows no leader, and asks its peers for the entries of a gap in its log.</summary>
    FillsGap,

    /// <summary>The leader's entries do not connect to this node's log. The leader will send earlier entries next, or is preparing its state.</summary>
    AwaitsLeader,

    ReceivesState,

    /// <summary>The leader's state has been received completely, and is being loaded into memory and pages.</summary>
    BuildsState,

    /// <summary>The leader's state was received completely but could not be used. The leader keeps resending it.</summary>
    RejectsState,

    AppliesEntries,
}
