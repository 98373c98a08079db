using DEngine;

namespace Tickets;

/// <summary>Takes the payments. A directory stands in for the bank, which is away while a file there has the name "closed".</summary>
public sealed class Bank(IConfiguration configuration) : ICallHandler<Charge, Receipt>
{
    private readonly DirectoryInfo _ledger = Directory.CreateDirectory(configuration["Bank"] ?? "bank");

    public async Task<Receipt> CallAsync(Charge request, CallAttempt attempt, CancellationToken cancellationToken)
    {
        // After an ordinary exception the call is tried again.
        if (File.Exists(Path.Combine(_ledger.FullName, "closed"))) throw new IOException("The bank does not answer.");

        // A key is charged once, and a repeat gets the first receipt.
        var receipt = new Receipt(attempt.Key.Replace('/', '-'));
        string payment = Path.Combine(_ledger.FullName, $"{receipt.Number}.txt");
        if (File.Exists(payment)) return receipt;

        // This exception promises that no money was taken.
        if (request.Card == "expired") throw new CallFailedException("The card has expired.");
        await File.WriteAllTextAsync(payment, $"{request.Cents} cents for seat {request.Seat}\n", CancellationToken.None);
        return receipt;
    }
}
