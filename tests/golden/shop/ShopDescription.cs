namespace DEngine.Golden;

/// <summary>Makes the lines of shop.txt, for the release that writes the file and for the tests. A timer that fires changes no line.</summary>
internal static class ShopDescription
{
    /// <summary>Both customers order under this idempotency key, so only its owner tells their orders apart.</summary>
    public const string OrderKey = "order";

    /// <param name="engine">Its handler must not have answered the pending calls.</param>
    /// <param name="soon">The date in the customers' orders.</param>
    public static async IAsyncEnumerable<string> OfAsync(EmbeddedEngine engine, DateTimeOffset soon)
    {
        foreach (string customer in Shop.Customers)
        {
            await using DEngineClient client = Shop.Connect(engine, customer);
            yield return $"repeat of {customer}: {await client.Service(Shop.Name).SendAsync(new Order(customer, soon), OrderKey)}";
        }

        foreach (string result in (await engine.Service(Shop.Name).QueryAsync(new ReadLedger())).Results) yield return $"result {result}";

        StateMachineDetails details = await engine.GetStateMachineAsync(Shop.Name);
        foreach (StateMachineCall call in details.Calls) yield return $"call {call.Key}: {call.Message} {call.Request}";
        foreach (StateMachineTimer timer in details.Timers.Where(timer => timer.Date != soon))
            yield return $"timer {timer.Key} at {timer.Date:O}: {timer.Message} {timer.Command}";
        foreach (StateMachineFailure failed in details.Failed)
        {
            yield return $"failed {failed.Index} {failed.Key} at {failed.Date:O}: "
                + $"{failed.Message} {failed.Command} {failed.Outcome} {failed.Answer} {failed.Error}";
        }
    }
}
