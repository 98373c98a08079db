namespace DEngine.Protocol.Messages;

/// <summary>Specifies the consistency level of a read.</summary>
public enum ReadConsistency : byte
{
    /// <summary>The read sees every write that was acknowledged before the read began. A quorum confirms the leader (Raft §8, thesis §6.4).</summary>
    Linearizable = 0,

    /// <summary>
    /// The read relies on the leader's lease, without a round trip to a quorum. It is linearizable as long as clock drift stays within the documented bound.
    /// </summary>
    Lease = 1,

    /// <summary>The read sees whatever the serving node has applied, which may be stale.</summary>
    Eventual = 2,
}
