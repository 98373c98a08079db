using DEngine.Core.StateMachine.Named;
using DEngine.Protocol.Client;
using DEngine.Protocol.Services;

namespace DEngine.Core.Pacing;

/// <summary>
/// Validates the JSON of services' commands on another thread before they enter the log. This needs no state, and costs as much as applying them. The commands
/// wait in the leader's queue, so they keep their order. The loop checks a command itself if the other thread finds it invalid or is late, so that thread makes
/// no decisions.
/// </summary>
/// <param name="machines">The state machines, or null if the node has none.</param>
/// <param name="submit">Runs a job on another thread, which then passes it to <see cref="OnDone"/> on the loop. It is null if there is no such thread.</param>
/// <param name="patience">How long the loop waits for a job.</param>
internal sealed class CommandChecks(IMachineSetHolder? machines, Action<CheckJob>? submit, TimeSpan patience)
{
    /// <summary>The submitted jobs, oldest first. The oldest one is not done.</summary>
    private readonly Queue<CheckJob> _running = new();

    private CheckJob? _gathering;

    /// <summary>Whether the next pass has a job to submit.</summary>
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

/// <summary>The commands that one pass hands to another thread for validation.</summary>
/// <param name="dueAt">The time from which the loop no longer waits for the job.</param>
internal sealed class CheckJob(TimeSpan dueAt)
{
    private readonly List<CommandCheck> _checks = [];

    public TimeSpan DueAt => dueAt;

    /// <summary>Whether the job has been returned to the loop.</summary>
    public bool IsDone { get; set; }

    public bool IsAwaited(TimeSpan now) => !IsDone && now < dueAt;

    public CommandCheck Add(NamedStateMachine service, ReadOnlyMemory<byte> body)
    {
        _checks.Add(new CommandCheck(this, service, body));
        return _checks[^1];
    }

    /// <summary>Runs the checks on the other thread. This runs the constructors of the application's messages.</summary>
    public void Run() => _checks.ForEach(static check => check.Run());
}

/// <summary>One command of a job.</summary>
internal sealed class CommandCheck(CheckJob job, NamedStateMachine service, ReadOnlyMemory<byte> body)
{
    private bool _isFit;

    public CheckJob Job => job;

    /// <summary>Whether the command is valid, so that the loop does not have to parse it again before it is applied.</summary>
    public bool HasPassed => job.IsDone && _isFit;

    public void Run()
    {
        try
        {
            _isFit = service.RejectionOfService(body) is null;
        }
        catch (OutOfMemoryException)
        {
            // The loop repeats the check, and handles a lack of memory itself.
        }
    }
}
