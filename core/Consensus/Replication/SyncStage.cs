namespace DEngine.Core.Replication;

/// <summary>How far a peer has come that needs its leader's whole state: see <see cref="PeerSync"/>.</summary>
internal enum SyncStage : byte
{
    /// <summary>The peer needs no state, and gets entries.</summary>
    Follows,

    /// <summary>The leader has no state yet that is new enough for the peer. It saves one, or prepares an offer.</summary>
    AwaitsState,

    /// <summary>The bytes of a state are on their way.</summary>
    ReceivesState,

    /// <summary>The peer has all bytes, and builds the state from them.</summary>
    BuildsState,

    /// <summary>The peer has the state, and gets the entries that were written meanwhile.</summary>
    ReceivesLog,
}
