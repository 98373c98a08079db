using System.Collections.Immutable;

namespace DEngine.Simulation.Tests.PropertyTests.Edits;

/// <summary>Records what a caller has been told about its deposits. It knows nothing about builds, the log or the replicas' hashes.</summary>
internal sealed class BankStatements
{
    private readonly Dictionary<int, (int Balance, int? Posting)> _told = [];

    /// <summary>Returns the deposit that a posting belongs to. Every deposit is another multiple of 100, and every fee is less than that.</summary>
    public static int DepositOf(int posting) => (posting + 99) / 100 * 100;

    /// <param name="amount">The amount of the deposit.</param>
    /// <param name="balance">The reply, which is 0 if the service hides the balance.</param>
    /// <param name="posting">The posting that the caller has read from the leader that replied, or null if it has read none.</param>
    public void OnAcknowledged(int amount, int balance, int? posting) => _told[amount] = (balance, posting);

    /// <summary>Returns the first acknowledged deposit that has another effect in a state than the caller was told, or 0 if there is none.</summary>
    public int FindRewritten(ImmutableArray<int> postings)
    {
        int balance = 0;
        foreach (int posting in postings)
        {
            balance += posting;
            if (_told.TryGetValue(DepositOf(posting), out var told) && ((told.Balance != 0 && told.Balance != balance) || (told.Posting ?? posting) != posting))
                return DepositOf(posting);
        }

        return 0;
    }
}
