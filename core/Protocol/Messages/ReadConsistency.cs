namespace DEngine.Protocol.Messages;

/// <summary>How strong a read is asked for (CONTRACT: read_consistency).</summary>
public enum ReadConsistency : byte
{
    /// <summary>Sees every write that had been acknowledged when the read began; a quorum confirms the leader (Raft §8, thesis §6.4).</summary>
    Linearizable = 0,

    /// <summary>As linearizable while clocks keep within the stated drift; served by the leader's lease without a quorum round.</summary>
    Lease = 1,

    /// <summary>Whatever this node has applied.</summary>
    Eventual = 2,
}
