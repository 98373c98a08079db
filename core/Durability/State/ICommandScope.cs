using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine;

/// <summary>Records what one command does through its <see cref="ApplyContext"/>, which documents each operation.</summary>
internal interface ICommandScope
{
    /// <summary>Begins the next command of a batch, which inherits nothing from the previous one.</summary>
    void Reset();

    ref DeterministicRandom RandomOf(in ApplyContext context);

    void Schedule(in ApplyContext context, string key, TimeSpan delay, object command);

    void ScheduleAt(in ApplyContext context, string key, long dateMs, object command);

    bool Cancel(in ApplyContext context, string key);

    void Call(in ApplyContext context, string key, object request);

    bool IsCallPending(string key);

    void Emit<TEvent>(in ApplyContext context, TEvent emitted)
        where TEvent : IEvent;
}
