using DEngine.Protocol.Log;

namespace DEngine.Core.Scrub;

/// <summary>What has come of reading the next piece of a storage again.</summary>
/// <param name="Bytes">How many bytes were looked at.</param>
/// <param name="EndsPass">Everything has been looked at; the next step begins from the front.</param>
/// <param name="Repaired">What was damaged and has been put right, with file and offset, for people; empty: nothing.</param>
/// <param name="Damage">What can no longer be read, with file and offset, for people; empty: nothing.</param>
/// <param name="DropThrough">Entries up to this index are wanted out of the log: the part of it that is damaged goes with them. 0: none.</param>
/// <param name="DamagedSnapshot">The snapshot that is damaged, for the node to write another; none: no snapshot is, or one that nothing rests on.</param>
public readonly record struct ScrubStep(
    long Bytes, bool EndsPass, string Repaired = "", string Damage = "", long DropThrough = 0, SnapshotId DamagedSnapshot = default)
{
    /// <summary>A read that the system has refused, with file and error; null: none. The rest of that file is left for the next pass.</summary>
    internal string? ReadFailure { get; init; }

    /// <summary>There was nothing to look at.</summary>
    public static ScrubStep Nothing => new(0, EndsPass: true);
}
