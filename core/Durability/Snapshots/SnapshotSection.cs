using System.ComponentModel;
using DEngine.Core.Members;

namespace DEngine.Core.Snapshots;

/// <summary>What a part of a snapshot holds. The numbers are on disk and travel: never renumber.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum SnapshotSection : byte
{
    /// <summary>Clients' sessions.</summary>
    Sessions = 1,

    /// <summary>A piece of the state machine's state, in the order in which it was written.</summary>
    State = 2,

    /// <summary>The end: nothing follows. Written by the storage.</summary>
    End = 3,

    /// <summary>A <see cref="SnapshotDigest"/>, behind the state.</summary>
    Digest = 4,

    /// <summary>The members at its end (<see cref="MembershipFormat"/>), in front of everything else.</summary>
    Membership = 5,

    /// <summary>Empty, in place of sessions and state: the snapshot is a witness's.</summary>
    Omitted = 6,

    /// <summary>A piece of the users and roles, between sessions and state. From feature level 0.2 on.</summary>
    Access = 7,

    /// <summary>Names a page that holds versions of the store. Only a checkpoint has such pieces, in front of all others. From feature level 0.3 on.</summary>
    Pages = 8,

    /// <summary>How old the store's revisions are. Only a checkpoint has it, behind its pages.</summary>
    Ages = 9,

    /// <summary>A piece of the times of the store's revisions, in front of the state. From feature level 0.4 on.</summary>
    Times = 10,

    /// <summary>The members of the cluster whose archive has this backup (<see cref="MembershipFormat"/>). Only a replay of that archive uses them. From feature level 0.4 on.</summary>
    ArchivedMembers = 11,

    /// <summary>Names the backup whose state this is, in a file without members that is not that backup itself. From feature level 0.5 on.</summary>
    Origin = 12,
}
