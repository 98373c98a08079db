using DEngine;

namespace Tickets;

/// <summary>Processes payments. A directory simulates the bank, which is unavailable while the directory contains a file named "closed".</summary>
public sealed class Bank(IConfiguration configuration) : ICallHandler<Charge, Receipt>
{
    private readonly DirectoryInfo _ledger = Directory.CreateDirectory(configuration["Bank"] ?? "bank");

    public async Task<Receipt> CallAsync(Charge request, CallAttempt attempt, CancellationToken cancellationToken)
    {
        // An ordinary exception causes the external call to be retried.
        if (File.Exists(Path.Combine(_ledger.FullName, "closed"))) throw new IOException("The bank does not answer.");

        // Each idempotency key is charged only once. A retry gets the original receipt.
        var receipt = new Receipt(attempt.Key.Replace('/', '-'));
        string payment = Path.Combine(_ledger.FullName, $"{receipt.Number}.txt");
        if (File.Exists(payment)) return receipt;

        // CallFailedException reports a definite failure: the card was not charged.
        if (request.Card == "expired") throw new CallFailedException("The card has expired.");
        await File.WriteAllTextAsync(payment, $"{request.Cents} cents for seat {request.Seat}\n", CancellationToken.None);
        return receipt;
    }
}
