using System.Collections.Immutable;

namespace DEngine.Golden;

/// <summary>The reply counts the loans so far, so a command that is applied twice gives another one.</summary>
internal sealed record Borrow(int Book, string Reader, TimeSpan Period) : ICommand<int>;

internal sealed record Remind(int Book);

internal sealed record Look : IQuery<Shelf>;

internal sealed record Lent(int Book, Guid Receipt) : IEvent;

internal sealed record Overdue(int Book) : IEvent;

/// <summary>The receipt and the date come from the engine, so a replay has to make the same ones.</summary>
internal sealed record Loan(int Book, string Reader, Guid Receipt, DateTimeOffset Since);

internal sealed record Shelf(ImmutableList<Loan> Loans, ImmutableList<int> Reminded);

/// <summary>The service in the golden data. Its names and the effects of its commands are stored there, so they never change.</summary>
internal sealed class Library : ReplicatedService<Shelf>
{
    public const string Name = "library", Auditor = "Auditor", Mailer = "Mailer";

    public Library()
        : base(new Shelf([], []))
    {
        AddCommand<Borrow, int>((shelf, borrow, context) =>
        {
            var loan = new Loan(borrow.Book, borrow.Reader, context.NewGuid(), context.UtcNow);
            context.Schedule($"book/{borrow.Book}", borrow.Period, new Remind(borrow.Book));
            context.Emit(new Lent(loan.Book, loan.Receipt));
            return (shelf with { Loans = shelf.Loans.Add(loan) }, shelf.Loans.Count + 1);
        });
        AddTimer<Remind>((shelf, remind, context) =>
        {
            context.Emit(new Overdue(remind.Book));
            return shelf with { Reminded = shelf.Reminded.Add(remind.Book) };
        });
        AddQuery<Look, Shelf>((shelf, _) => shelf);
        AddEvent<Lent>();
        AddEvent<Overdue>();
    }

    /// <param name="handle">Does the work of both handlers, and is told the name of the one that calls.</param>
    public static EngineServices ServicesWith(Func<string, Lent, EventContext, CancellationToken, Task> handle)
    {
        var events = new StoredEventOptions();
        foreach (string handler in (string[])[Auditor, Mailer]) events.AddHandler<Lent>(handler, (lent, context, token) => handle(handler, lent, context, token));
        return new EngineServices { StateMachines = { [Name] = () => new Library() }, Events = { [Name] = events }, RequestTimeout = TimeSpan.FromMinutes(1) };
    }
}
