using DEngine.Core.StateMachine;
using DEngine.Core.StateMachine.Services;
using DEngine.Protocol.Identity;

namespace DEngine.Simulation.Machines.Services;

/// <summary>The model of the <see cref="AlarmService"/>. It passes to each checker the part of a step that concerns that checker's guarantee.</summary>
internal sealed class AlarmModel(ServiceCodec codec)
{
    private readonly TimerChecker _timers = new();
    private readonly KeyedCallChecker _keys = new();
    private readonly CallChecker _calls = new();
    private readonly FailureChecker _failures = new();

    public void Check(Applied<IStateMachine, byte[], byte[]> applied)
    {
        (ApplyContext context, MachineCoverage.Decoded step) = (applied.Context, codec.Decode(applied.Command, applied.Reply));
        if (step.Command is AlarmService.Snooze && context.Version < 2)
            throw new InvalidOperationException($"a command of version 2 has entered the log under version {context.Version}");
        if (applied.AdminRequest is { } adminRequest) _failures.OnResolved(adminRequest.Index, step.Command!);
        else if (applied.Kept is { IsTimer: false } result) _calls.OnResult(context.Time, context.Term, result, step.Command!, applied.ExternalSystem!);
        if (applied.Kept is { } kept && step.Failure is not null
            && !(kept.IsTimer && step.Failure == ReferenceReplica.Halted) && context.Level >= FeatureLevel.Fifth)
            _failures.OnThrown(context.Index, kept, step.Command!);

        if (applied.AdminRequest is { IsRetry: false }) step = default;
        object? done = step.Failure is null ? step.Command : null;
        ServiceData data = ((IServiceHolder)applied.State).Service.Applied;
        _timers.OnApplied(ServiceTime.Of(context), applied.AdminRequest is null ? applied.TimerKey : null, step, applied.Timers);
        _calls.OnApplied(context, done, data.PendingCalls.All.Select(call => call.Id));
        _failures.OnApplied(done, data);
        if (CallText.Read(applied.Command).IdempotencyKey is [_, ..] key)
            _keys.OnApplied(key, step, hasEmitted: applied.StoredEvents.Count > 0, context.Time,
                ((IServiceHolder)applied.State).Service.KeyBounds, context.Level, context.Caller);
    }
}
