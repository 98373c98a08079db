namespace DEngine.Protocol.Client;

/// <content>The state that the client keeps for each operation, and for the registration of its session.</content>
internal sealed partial class SessionClient
{
    private struct Registration
    {
        public bool IsNeeded;
        public ulong Attempt;
        public int Attempts;
        public int Unknowns;
        public TimeSpan NextStep;
    }

    private sealed class Operation(ulong id, CommandBuffer command, TimeSpan deadline)
    {
        public ulong Id { get; } = id;

        public CommandBuffer Command { get; } = command;

        /// <summary>Whether the command's buffer has been sent. If so, it may be part of a log by now, and must not be modified.</summary>
        public bool IsBufferSent { get; set; }

        public TimeSpan Deadline { get; } = deadline;

        /// <summary>
        /// The fence, which is the term in which the node must be the leader, or 0 if the operation has none. It is passed to <see cref="IsFenceOpen"/> before
        /// each attempt.
        /// </summary>
        public long Fence { get; init; }

        /// <summary>The counter that includes this operation until it is completed, if any.</summary>
        public OperationCounter? Counter { get; init; }

        /// <summary>The session that the operation is attempted in, or 0 if it has not been assigned to one yet.</summary>
        public ulong Session { get; set; }

        /// <summary>The operation's sequence number in its session, or 0 if it has none yet.</summary>
        public ulong Sequence { get; set; }

        /// <summary>The ID of the attempt that is in flight, or 0 between attempts.</summary>
        public ulong Attempt { get; set; }

        /// <summary>The number of attempts so far.</summary>
        public int Attempts { get; set; }

        /// <summary>The number of attempts whose response had the status Unknown.</summary>
        public int Unknowns { get; set; }

        /// <summary>The time at which the current attempt is considered lost or, between attempts, the time of the next attempt.</summary>
        public TimeSpan NextStep { get; set; }

        /// <summary>Whether an earlier attempt may have been applied, or may yet be.</summary>
        public bool MayBeApplied { get; set; }

        /// <summary>Whether the last response told the operation to wait for memory or for a quota.</summary>
        public bool IsDeferred { get; set; }

        /// <summary>
        /// The encoded rejection in the last response, if that response asked for a retry. It is returned to the caller if the operation is given up.
        /// </summary>
        public byte[]? LastRejection { get; set; }

        /// <summary>Resets the session, the sequence number and the attempt counts, as if the operation had never been attempted.</summary>
        public void Reset() => (Session, Sequence, Attempts, Unknowns) = (0, 0, 0, 0);
    }
}
