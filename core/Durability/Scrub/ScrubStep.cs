using DEngine.Protocol.Log;

namespace DEngine.Core.Scrub;

/// <summary>The result of one step of a scrub, the background verification of stored data.</summary>
/// <param name="Bytes">The number of bytes that were verified.</param>
/// <param name="EndsPass">Whether this step completed a pass over all data. If so, the next step starts from the beginning.</param>
/// <param name="Repaired">
/// A human-readable description of the corruption that was repaired, with the file and offset, or an empty string if there was none.
/// </param>
/// <param name="Damage">
/// A human-readable description of the data that can no longer be read, with the file and offset, or an empty string if there is none.
/// </param>
/// <param name="DropThrough">
/// The index up to which the node should remove entries from the log to discard the corrupted part, or 0 if that is not needed.
/// </param>
/// <param name="DamagedSnapshot">
/// The corrupted snapshot that the node should replace with a new one. The default value means that no snapshot in use is corrupted.
/// </param>
public readonly record struct ScrubStep(
    long Bytes, bool EndsPass, string Repaired = "", string Damage = "", long DropThrough = 0, SnapshotId DamagedSnapshot = default)
{
    /// <summary>
    /// A description of a read that failed with an I/O error, including the file and the error, or null if there was none. The rest of that file is left for
    /// the next pass.
    /// </summary>
    internal string? ReadFailure { get; init; }

    /// <summary>Gets the result for a storage that has nothing to verify: no bytes were read, and the verification pass is complete.</summary>
    public static ScrubStep Nothing => new(0, EndsPass: true);
}
