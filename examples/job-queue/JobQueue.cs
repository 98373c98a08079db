using System.Collections.Immutable;
using System.Text.Json.Serialization;
using DEngine;
using DEngine.Core.StateMachine;

namespace Jobs;

/// <summary>A job queue that assigns each job to one worker at a time. If the worker does not finish in time, a timer returns the job to the queue.</summary>
public class JobQueue() : JsonStateMachine<Backlog, JobCommand, Job?>(new Backlog(LastId: 0, []), version: 1)
{
    protected override (Backlog, Job?) Apply(Backlog state, JobCommand command, ApplyContext context)
    {
        switch (command)
        {
            case Enqueue(var text):
                var added = new Job(state.LastId + 1, text);

                // Text events are not stored. This one only wakes the workers that are currently watching.
                context.Emit($"job {added.Id} is waiting");
                return (new Backlog(added.Id, state.Jobs.Add(added)), added);
            case Claim(var worker, var duration) when state.Jobs.Find(job => job.Worker is null) is { } free:
                Job lent = free with { Worker = worker };
                context.Schedule($"job/{lent.Id}", duration, new TakeBack(lent.Id));
                return (state with { Jobs = state.Jobs.Replace(free, lent) }, lent);
            case Finish(var worker, var id) when state.Jobs.Find(job => job.Id == id && job.Worker == worker) is { } done:
                context.CancelTimer($"job/{id}");
                context.Emit(new JobDone(id, worker));
                return (state with { Jobs = state.Jobs.Remove(done) }, done);
            case TakeBack(var id) when state.Jobs.Find(job => job.Id == id) is { Worker: { } worker } overdue:
                context.Emit(new JobOverdue(id, worker));
                return (state with { Jobs = state.Jobs.Replace(overdue, overdue with { Worker = null }) }, overdue);
            default:
                return (state, null);
        }
    }
}

public sealed record Backlog(int LastId, ImmutableList<Job> Jobs);

public sealed record Job(int Id, string Text, string? Worker = null);

[JsonDerivedType(typeof(Enqueue), "enqueue")]
[JsonDerivedType(typeof(Claim), "claim")]
[JsonDerivedType(typeof(Finish), "finish")]
[JsonDerivedType(typeof(TakeBack), "take-back")]
public abstract record JobCommand;

public sealed record Enqueue(string Text) : JobCommand;

public sealed record Claim(string Worker, TimeSpan Duration) : JobCommand;

public sealed record Finish(string Worker, int Id) : JobCommand;

public sealed record TakeBack(int Id) : JobCommand;

public sealed record JobDone(int Id, string Worker) : IEvent;

public sealed record JobOverdue(int Id, string Worker) : IEvent;
