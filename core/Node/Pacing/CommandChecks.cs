using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;

namespace DEngine.Core.Pacing;

/// <summary>
/// Has another thread read the JSON of services' commands before they enter the log, which needs no state and costs as much as applying them. The commands
/// wait in the leader's line, so they keep their order. The loop checks a command itself if it is unfit, or if that thread is late: so the thread decides nothing.
/// </summary>
/// <param name="machines">Null: the node has none.</param>
/// <param name="submit">Runs a job on another thread, which gives it to <see cref="OnDone"/> on the loop; null: there is no such thread.</param>
/// <param name="patience">How long the loop waits for a job.</param>
internal sealed class CommandChecks(IMachineSetHolder? machines, Action<CheckJob>? submit, TimeSpan patience)
{
    /// <summary>Submitted, the oldest first. That one is not done.</summary>
    private readonly Queue<CheckJob> _running = new();

    private CheckJob? _gathering;

    /// <summary>The next pass has a job to submit.</summary>
    public bool IsGathering => _gathering is not null;

    /// <returns>Null if the loop checks this command itself.</returns>
    public CommandCheck? Begin(in UnwrappedCommand command, TimeSpan now)
    {
        if (submit is null || machines is not { Set.Replicas.IsEmpty: false }) return null;
        if (command.Classified is not { Kind: CommandKind.Service, IsServiceBookkeeping: false } call) return null;
        if (machines.Set.Find(call.Named)?.Code is not { } service || (_running.TryPeek(out CheckJob? oldest) && !oldest.IsAwaited(now))) return null;
        return (_gathering ??= new CheckJob(now + patience)).Add(service, command.Payload[^call.Body.Length..]);
    }

    /// <summary>Submits the commands of a pass together.</summary>
    public void Submit()
    {
        if (_gathering is not { } job) return;
        _gathering = null;
        _running.Enqueue(job);
        submit!(job);
    }

    public void OnDone(CheckJob job)
    {
        job.IsDone = true;
        while (_running.TryPeek(out CheckJob? oldest) && oldest.IsDone) _running.Dequeue();
    }
}

/// <summary>The commands that one pass hands to another thread.</summary>
/// <param name="dueAt">From then on the loop does not wait for it.</param>
internal sealed class CheckJob(TimeSpan dueAt)
{
    private readonly List<CommandCheck> _checks = [];

    public TimeSpan DueAt => dueAt;

    /// <summary>The job is back on the loop.</summary>
    public bool IsDone { get; set; }

    public bool IsAwaited(TimeSpan now) => !IsDone && now < dueAt;

    public CommandCheck Add(NamedStateMachine service, ReadOnlyMemory<byte> body)
    {
        _checks.Add(new CommandCheck(this, service, body));
        return _checks[^1];
    }

    /// <summary>On the other thread. It runs the constructors of the application's messages.</summary>
    public void Run() => _checks.ForEach(static check => check.Run());
}

/// <summary>One command of a job.</summary>
internal sealed class CommandCheck(CheckJob job, NamedStateMachine service, ReadOnlyMemory<byte> body)
{
    private bool _isFit;

    public CheckJob Job => job;

    /// <summary>The loop need not read the command again before it is applied.</summary>
    public bool HasPassed => job.IsDone && _isFit;

    public void Run()
    {
        try
        {
            _isFit = service.RefusalOfService(body) is null;
        }
        catch (OutOfMemoryException)
        {
            // The loop tries again, and knows what to do without memory.
        }
    }
}
