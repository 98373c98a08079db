namespace DEngine.Bench.Services;

/// <summary>A command that makes the external calls with a range of numbers.</summary>
internal sealed record Bill(int First, int Count) : ICommand<bool>;

internal sealed record Charge(int Number) : ICall<int>;

/// <summary>A service whose state counts the external calls that have completed.</summary>
internal sealed class BillingService : ReplicatedService<int>
{
    public BillingService()
        : base(0)
    {
        AddCommand<Bill, bool>(static (ended, bill, context) =>
        {
            for (int number = bill.First; number < bill.First + bill.Count; number++) context.Call($"invoice/{number}", new Charge(number));
            return (ended, true);
        });
        AddCall<Charge, int>(static (ended, _, _, _) => ended + 1);
    }
}
