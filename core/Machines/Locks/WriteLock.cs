using System.Collections.Immutable;
using DEngine.Core.StateMachine.Control;
using DEngine.Protocol.Primitives;

namespace DEngine.Core.StateMachine.Locks;

/// <summary>A process's place in the queue of a <see cref="WriteLock"/>.</summary>
/// <param name="Owner">The process.</param>
/// <param name="IsExclusive">Whether its turn is for transactions. During any other turn, every node's writes outside a transaction are accepted.</param>
/// <param name="AskedAt">The newest <see cref="LockRequest.SentAt"/> that the lock has accepted for this place.</param>
internal readonly record struct LockPlace(LockOwner Owner, bool IsExclusive, TimeSpan AskedAt);

/// <summary>
/// The replicated write lock of one database. Processes take turns in the order of their requests. During an exclusive turn, the only commands that reach the
/// database are the holder's commits, each once and in order (U20). The lock depends only on the log, so halted and lagging replicas agree on it, and no rule
/// reads a clock.
/// </summary>
internal sealed record WriteLock
{
    public static WriteLock Free { get; } = new();

    /// <summary>The holder's place, followed by the queue. It is empty if the lock is free.</summary>
    public ImmutableArray<LockPlace> Places { get; private init; } = [];

    /// <summary>The index of the entry at which the current turn has begun, or at which the lock has become free.</summary>
    public long Turn { get; private init; }

    /// <summary>The number of commits that the current turn has had.</summary>
    public int Sequence { get; private init; }

    /// <summary>The index of the last entry that has started the holder's lease.</summary>
    public long RenewedIndex { get; private init; }

    public LockPlace? Holder => Places is [var first, ..] ? first : null;

    /// <summary>Whether a command other than a commit is accepted.</summary>
    public bool AdmitsWrites => Holder is not { IsExclusive: true };

    /// <summary>The term of the entry at <see cref="RenewedIndex"/>.</summary>
    private long Term { get; init; }

    /// <summary>The <see cref="ApplyContext.History"/> in which the places were requested.</summary>
    private ulong History { get; init; }

    public static WriteLock Read(BinaryReader reader) => new()
    {
        Places = [.. reader.ReadList(() => new LockPlace(LockOwner.Read(reader), reader.ReadBoolean(), new TimeSpan(reader.ReadInt64())))],
        Turn = reader.ReadInt64(),
        Sequence = reader.ReadInt32(),
        RenewedIndex = reader.ReadInt64(),
        Term = reader.ReadInt64(),
        History = reader.ReadUInt64(),
    };

    public void Write(BinaryWriter writer)
    {
        writer.WriteList(Places, place =>
        {
            place.Owner.Write(writer);
            writer.Write(place.IsExclusive);
            writer.Write(place.AskedAt.Ticks);
        });
        writer.Write(Turn);
        writer.Write(Sequence);
        writer.Write(RenewedIndex);
        writer.Write(Term);
        writer.Write(History);
    }

    /// <summary>Returns the lock that an entry finds. After a restore or an accepted loss, no place from before it is valid.</summary>
    public WriteLock At(in ApplyContext context) => context.History == History ? this : (Free with { History = context.History }).BeginTurn([], context);

    /// <summary>Returns whether a command may reach the database.</summary>
    /// <param name="commit">The command's request, or null if it is not a commit.</param>
    public bool Admits(LockRequest? commit) => commit is null ? AdmitsWrites : !AdmitsWrites && IsHeldBy(commit) && commit.Sequence == Sequence;

    /// <summary>Applies a request. Pass a commit only if the lock <see cref="Admits"/> it.</summary>
    public WriteLock Apply(LockRequest request, in ApplyContext context)
    {
        Invariant.Holds(!request.IsCommit || Admits(request), "only the holder's next commit is applied (U20)", request, Turn);
        return request.Action switch
        {
            LockAction.Acquire => Without(request.Sender, context).Enqueue(request, context),
            LockAction.Renew when IsHeldBy(request) => Renew(request.SentAt, context),
            LockAction.Commit => Renew(request.SentAt, context) with { Sequence = Sequence + 1 },
            LockAction.Release or LockAction.FinalCommit when IsHeldBy(request) => EndTurn(context).Enqueue(request, context),

            // The holder could not renew during an election, so it gets another lease under the new leader.
            LockAction.Expire when request.RenewedIndex == RenewedIndex && Holder is { } silent =>
                context.Term == Term ? EndTurn(context) : Renew(silent.AskedAt, context),
            _ => this,
        };
    }

    public WriteLock EndTurn(in ApplyContext context) => Places.IsEmpty ? this : BeginTurn(Places.RemoveAt(0), context);

    /// <summary>Returns the position of a process's place in the queue, not counting the holder's, or -1 if it has none.</summary>
    public int FindWaiting(LockOwner owner, bool isExclusive)
    {
        for (int i = 1; i < Places.Length; i++)
        {
            if (Places[i].Owner == owner && Places[i].IsExclusive == isExclusive) return i;
        }

        return -1;
    }

    private bool IsHeldBy(LockRequest request) => Holder?.Owner == request.Sender && request.Turn == Turn;

    private WriteLock BeginTurn(ImmutableArray<LockPlace> places, in ApplyContext context) =>
        this with { Places = places, Turn = context.Index, Sequence = 0, RenewedIndex = context.Index, Term = context.Term };

    private WriteLock Renew(TimeSpan askedAt, in ApplyContext context) =>
        this with { Places = Refresh(0, askedAt), RenewedIndex = context.Index, Term = context.Term };

    private ImmutableArray<LockPlace> Refresh(int position, TimeSpan askedAt) =>
        askedAt > Places[position].AskedAt ? Places.SetItem(position, Places[position] with { AskedAt = askedAt }) : Places;

    /// <summary>Removes the places of a node's other processes, which have ended. That also limits the queue to three places for each node.</summary>
    private WriteLock Without(LockOwner successor, in ApplyContext context)
    {
        ImmutableArray<LockPlace> alive = Places.RemoveAll(HasEnded);
        return Holder is { } holder && HasEnded(holder) ? BeginTurn(alive, context) : this with { Places = alive };

        bool HasEnded(LockPlace place) => place.Owner.Node == successor.Node && place.Owner != successor;
    }

    /// <summary>Writes come first, because the sender's transactions have just had their turn, or will take longer.</summary>
    private WriteLock Enqueue(LockRequest request, in ApplyContext context)
    {
        WriteLock next = request.Wants.HasFlag(LockWants.Writes) ? Enqueue(new LockPlace(request.Sender, IsExclusive: false, request.SentAt), context) : this;
        return request.Wants.HasFlag(LockWants.Transactions) ? next.Enqueue(new LockPlace(request.Sender, IsExclusive: true, request.SentAt), context) : next;
    }

    private WriteLock Enqueue(LockPlace place, in ApplyContext context) => Places.IsEmpty ? BeginTurn([place], context)
        : this with { Places = FindWaiting(place.Owner, place.IsExclusive) is > 0 and var known ? Refresh(known, place.AskedAt) : Places.Add(place) };
}
