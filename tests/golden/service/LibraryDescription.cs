namespace DEngine.Golden;

/// <summary>Makes the lines of service.txt, for the release that writes it and for the tests that compare with it. A short timer that fires changes no line.</summary>
internal static class LibraryDescription
{
    /// <summary>These loans last a day, and each is sent with its reader as the idempotency key. The first is in the snapshot, and the second in the log.</summary>
    public static readonly Borrow Early = new(1, "early", TimeSpan.FromDays(1)), Late = new(3, "late", TimeSpan.FromDays(1));

    public static async IAsyncEnumerable<string> OfAsync(EmbeddedEngine engine)
    {
        IServiceClient library = engine.Service(Library.Name);
        foreach (Borrow borrow in (Borrow[])[Early, Late]) yield return $"repeat of {borrow.Reader}: {await library.SendAsync(borrow, borrow.Reader)}";

        Shelf shelf = await library.QueryAsync(new Look());
        foreach (Loan loan in shelf.Loans) yield return $"loan {loan.Book} to {loan.Reader}: {loan.Receipt} since {loan.Since:O}";
        await foreach (ServiceEvent stored in library.ReadEventsAsync().Take(shelf.Loans.Count)) yield return $"event {stored} at {stored.Date:O}";

        StateMachineDetails details = await engine.GetStateMachineAsync(Library.Name);
        foreach (StateMachineTimer timer in details.Timers.Where(timer => timer.TimeLeft > TimeSpan.FromHours(1)))
            yield return $"timer {timer.Key} in {Math.Round(timer.TimeLeft.TotalHours)} hours: {timer.Message} {timer.Command}";
        foreach (EventHandlerProgress handler in details.Handlers) yield return $"handler {handler.Name} at {handler.Position}: {handler.Pending} pending";
    }

    /// <summary>A line of service-calls.txt.</summary>
    public static string OfCall(string handler, Lent lent, EventContext context) =>
        $"{handler} gets book {lent.Book} at {context.Position} of {context.Date:O} with the key {context.IdempotencyKey}";
}
