using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Durable;

/// <summary>
/// Identifies a log entry that has been applied to the files of a durable state machine. The position alone does not, because the files can outlive the log:
/// after an accepted data loss, or when older copies of the logs are put back, the cluster can write another entry with the same index and term.
/// </summary>
/// <param name="Position">The term and the index of the entry.</param>
/// <param name="Time">The cluster time at which its leader appended it.</param>
/// <param name="Branch">The branch of the cluster's history at the entry, which every accepted loss changes. It is 0 below feature level 0.4.</param>
internal readonly record struct AppliedEntry(LogPosition Position, TimeSpan Time, ulong Branch);
