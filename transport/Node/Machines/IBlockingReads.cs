using DEngine.Protocol.Messages;

namespace DEngine.StateMachines;

/// <summary>
/// The reads of an <see cref="IReplicated{TMachine}"/> for a synchronous caller, which may be blocking the last free thread of the thread pool.
/// </summary>
internal interface IBlockingReads<out TMachine>
{
    /// <summary>
    /// Like <see cref="IReplicated{TMachine}.ReadAsync"/>. It needs the thread pool only while the state machine has halted or is recovering.
    /// </summary>
    TResult Read<TResult>(ReadConsistency? consistency, Func<TMachine, TResult> query);
}
