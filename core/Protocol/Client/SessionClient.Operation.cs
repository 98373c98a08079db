namespace DEngine.Protocol.Client;

/// <content>What it knows of one operation, and of the session that it opens.</content>
public sealed partial class SessionClient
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

        /// <summary>The command's buffer may be part of a log by now, and must not change any more.</summary>
        public bool IsBufferSent { get; set; }

        public TimeSpan Deadline { get; } = deadline;

        /// <summary>See <see cref="IsFenceOpen"/>; 0: none.</summary>
        public long Fence { get; init; }

        /// <summary>The counter that includes this operation until it is completed, if any.</summary>
        public OperationCounter? Counter { get; init; }

        /// <summary>The session that it is attempted in; 0 before it is in one.</summary>
        public ulong Session { get; set; }

        /// <summary>Its number in the session; 0 before it has one.</summary>
        public ulong Sequence { get; set; }

        /// <summary>The attempt that is waited for; 0 between attempts.</summary>
        public ulong Attempt { get; set; }

        /// <summary>How many attempts there were.</summary>
        public int Attempts { get; set; }

        /// <summary>How many of them were answered Unknown.</summary>
        public int Unknowns { get; set; }

        /// <summary>When the attempt counts as lost, or the next one is due.</summary>
        public TimeSpan NextStep { get; set; }

        /// <summary>Whether an earlier attempt may have been applied, or may yet be.</summary>
        public bool MayBeApplied { get; set; }

        /// <summary>The last answer has told it to wait for room.</summary>
        public bool IsPutOff { get; set; }

        /// <summary>The reply of the last answer, if that has told it to try again. The user gets it when the operation is given up.</summary>
        public byte[]? LastRefusal { get; set; }

        /// <summary>As if it had never been attempted.</summary>
        public void Reset() => (Session, Sequence, Attempts, Unknowns) = (0, 0, 0, 0);
    }
}
