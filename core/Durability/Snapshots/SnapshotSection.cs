namespace DEngine.Core.Snapshots;

/// <summary>Specifies what a piece of a snapshot contains. The numbers are stored on disk and sent over the network, so never change them.</summary>
internal enum SnapshotSection : byte
{
    /// <summary>The client sessions.</summary>
    Sessions = 1,

    /// <summary>A piece of the state machine's state, in the order in which it was written.</summary>
    State = 2,

    /// <summary>The end marker, which the storage writes after all other pieces.</summary>
    End = 3,

    /// <summary>A <see cref="SnapshotDigest"/>, after the state.</summary>
    Digest = 4,

    /// <summary>The membership as of the last entry (<c>MembershipFormat</c>), before the sessions and the state.</summary>
    Membership = 5,

    /// <summary>An empty piece that replaces the sessions and the state in a witness's snapshot.</summary>
    Omitted = 6,

    /// <summary>A piece of the users and roles, between sessions and state. From feature level 0.2 on.</summary>
    Access = 7,

    /// <summary>References a page that holds versions of the store. Only a checkpoint has such pieces, before all others. From feature level 0.3 on.</summary>
    Pages = 8,

    /// <summary>The ages of the store's revisions. Only a checkpoint has this section, after its pages.</summary>
    Ages = 9,

    /// <summary>A piece of the times of the store's revisions, before the state. From feature level 0.4 on.</summary>
    Times = 10,

    /// <summary>
    /// The members of the cluster whose archive has this backup (<c>MembershipFormat</c>). Only a replay of that archive uses them.
    /// From feature level 0.4 on.
    /// </summary>
    ArchivedMembers = 11,

    /// <summary>
    /// Identifies the backup that this state came from, in a file that has no membership and is not that backup itself. From feature level 0.5 on.
    /// </summary>
    Origin = 12,

    /// <summary>A piece of the list of lineages that have raised the fencing tokens, before the state. From feature level 0.9 on.</summary>
    RevisionJumps = 13,
}
