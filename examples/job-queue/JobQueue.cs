using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine.Core.StateMachine;

namespace Jobs;

/// <summary>A job is lent to one worker at a time. If the worker does not finish in time, the next one gets it.</summary>
public class JobQueue() : JsonStateMachine<Backlog, JobCommand, Job?>(new Backlog(LastId: 0, []), version: 1)
{
    protected override (Backlog, Job?) Apply(Backlog state, JobCommand command, ApplyContext context)
    {
        switch (command)
        {
            case Enqueue(var text):
                var added = new Job(state.LastId + 1, text);
                context.Emit($"job {added.Id} is waiting");
                return (new Backlog(added.Id, state.Jobs.Add(added)), added);
            case Claim(var worker, var duration) when state.Jobs.Find(job => job.LentUntil <= context.Time) is { } free:
                Job lent = free with { Worker = worker, LentUntil = context.Time + duration };
                return (state with { Jobs = state.Jobs.Replace(free, lent) }, lent);
            case Finish(var worker, var id) when state.Jobs.Find(job => job.Id == id && job.Worker == worker) is { } done:
                context.Emit($"job {id} is done");
                return (state with { Jobs = state.Jobs.Remove(done) }, done);
            default:
                return (state, null);
        }
    }
}

public sealed record Backlog(int LastId, ImmutableList<Job> Jobs);

public sealed record Job(int Id, string Text, string? Worker = null, TimeSpan LentUntil = default);

[JsonDerivedType(typeof(Enqueue), "enqueue")]
[JsonDerivedType(typeof(Claim), "claim")]
[JsonDerivedType(typeof(Finish), "finish")]
public abstract record JobCommand;

public sealed record Enqueue(string Text) : JobCommand;

public sealed record Claim(string Worker, TimeSpan Duration) : JobCommand;

public sealed record Finish(string Worker, int Id) : JobCommand;
