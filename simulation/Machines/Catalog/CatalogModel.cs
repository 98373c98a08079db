using System.Text;
using DEngine.Core.StateMachine;
using DEngine.Protocol.Identity;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines.Services;
using static DEngine.Simulation.Machines.Catalog.CatalogMessages;

namespace DEngine.Simulation.Machines.Catalog;

#pragma warning disable RS0030 // The dates are values of the application, and no clock is read.

/// <summary>
/// The model of the <see cref="CatalogService"/>. It keeps each shelf as a list of <see cref="ExactDescription"/>s, and computes each item from its seed, so a
/// value that JSON has changed in a command, a reply or the state does not match.
/// </summary>
internal sealed class CatalogModel
{
    private readonly Dictionary<(string? Caller, string Key), (string Meaning, string Json, FeatureLevel Level, long Reply)> _purchases = [];

    /// <summary>The items, indexed by <see cref="ShelfName"/>. An item that cannot be saved has no description.</summary>
    private List<(string Key, string? Description)>[] _shelves = [[], [], [], [], []];
    private long _commands = 1;
    private CatalogState.LoanTerms? _loan;

    public void Check(Applied<IStateMachine, byte[], byte[]> applied)
    {
        MachineCoverage.Decoded step = CatalogService.Codec.Decode(applied.Command, applied.Reply);
        object expected = step.Command switch
        {
            Rearrange rearrange => Rearrange(rearrange, applied.Context),
            Appraise appraise => Succeed(Appraisal.Of(appraise.Seed)),
            Purchase purchase => Purchase(purchase, CallText.Read(applied.Command), applied.Context, step.Failure is not null),
            _ => Lend((Lend)step.Command!, applied.Context),
        };
        FeatureLevel level = applied.Context.Level;
        Compare("reply", ExactDescription.OfReply(step.Failure ?? step.Reply, level), ExactDescription.OfReply(expected, level));
        CatalogState state = ((ICatalogService)applied.State).Contents;
        Compare("shelves", ExactDescription.Of(state.Shelves), DescribeShelves());
        Compare("other members", ExactDescription.Of(new object?[] { state.Commands, state.Loan }), ExactDescription.Of(new object?[] { _commands, _loan }));
    }

    private static void Compare(string what, string actual, string expected)
    {
        if (actual == expected) return;
        int start = Math.Max(0, actual.AsSpan().CommonPrefixLength(expected) - 40);
        string Excerpt(string text) => ReferenceReplica.Show(Encoding.UTF8.GetBytes(text[start..]));
        throw new InvalidOperationException($"the {what} must be {Excerpt(expected)}, and not {Excerpt(actual)}");
    }

    /// <summary>Describes what is significant for an idempotency key. The order of a set or dictionary, a scale and an offset are not.</summary>
    private static string MeaningOf(Purchase purchase) => ExactDescription.Of(new object?[]
    {
        purchase.Lots, purchase.Tags.Order(StringComparer.Ordinal), purchase.Steps, purchase.Due.UtcTicks, purchase.Seal, purchase.IsGift, purchase.Note,
        purchase.Prices.OrderBy(price => price.Key, StringComparer.Ordinal).Select(price => KeyValuePair.Create(price.Key, (double)price.Value)),
        purchase.Payment is Cash cash ? (double)cash.Amount : purchase.Payment,
    });

    private static void Change(List<(string Key, string? Description)>[] shelves, ShelfChange change)
    {
        List<(string Key, string? Description)> shelf = shelves[(int)change.Shelf];
        (bool isNamed, bool isQueue) = (change.Shelf == ShelfName.Named, change.Shelf == ShelfName.Arrivals);
        string key = isNamed ? ExhibitGenerator.KeyOf(change.Place) : "";
        if (isNamed && change.Action != ShelfAction.Swap) shelf.RemoveAll(item => item.Key == key);
        switch (change.Action)
        {
            case ShelfAction.Swap:
                (shelves[(int)ShelfName.Shown], shelves[(int)ShelfName.Stored]) = (shelves[(int)ShelfName.Stored], shelves[(int)ShelfName.Shown]);
                break;
            case ShelfAction.Clear:
                shelf.Clear();
                break;
            case ShelfAction.Remove when !isNamed && shelf.Count > 0:
                shelf.RemoveAt(isQueue ? 0 : change.Place % shelf.Count);
                break;
            case ShelfAction.Insert:
                int place = isNamed ? shelf.Count(item => string.CompareOrdinal(item.Key, key) < 0) : isQueue ? shelf.Count : change.Place % (shelf.Count + 1);
                shelf.Insert(place, (key, change.Flaw == ExhibitFlaw.None ? ExactDescription.Of(change.ComputeItem()) : null));
                break;
        }
    }

    private object Succeed(object reply)
    {
        _commands++;
        return reply;
    }

    private object Rearrange(Rearrange command, in ApplyContext context)
    {
        List<(string Key, string? Description)>[] next = Array.ConvertAll(_shelves, shelf => shelf.ToList());
        foreach (ShelfChange change in command.Changes) Change(next, CatalogService.AsOf(change, context));
        ShelfChange echo = CatalogService.AsOf(command.GetEcho(), context);
        if (echo.Flaw != ExhibitFlaw.None || next.Any(shelf => shelf.Exists(item => item.Description is null))) return nameof(NotSupportedException);
        var reply = new Rearranged(ExactDescription.HashOf(DescribeShelves()), echo.ComputeItem());
        _shelves = next;
        return Succeed(reply);
    }

    private object Purchase(Purchase purchase, ServiceCommand.Call call, in ApplyContext context, bool hasFailed)
    {
        string json = Encoding.UTF8.GetString(call.Json.Span);
        if (json.Contains("12:00:00\"", StringComparison.Ordinal)) throw new InvalidOperationException("a date without a time zone has entered the log");
        if (_purchases.TryAdd((context.Caller, call.IdempotencyKey), (MeaningOf(purchase), json, context.Level, _commands))) return Succeed(_commands);

        // Below feature level 0.5, a retry is recognized only by its stored form.
        (string meaning, string firstJson, FeatureLevel level, long reply) = _purchases[(context.Caller, call.IdempotencyKey)];
        bool isUnrecognized = hasFailed && level < FeatureLevel.Fifth && json != firstJson;
        return meaning == MeaningOf(purchase) && !isUnrecognized ? reply : nameof(ServiceStatus.KeyReused);
    }

    private object Lend(Lend lend, in ApplyContext context)
    {
        if (lend.Terms is not null && context.Version < 2)
            throw new InvalidOperationException($"a member of version 2 has entered the log under version {context.Version}");
        _loan = lend.Terms;
        return Succeed(_commands);
    }

    private string DescribeShelves()
    {
        string Describe(ShelfName name) => string.Concat(_shelves[(int)name].Select(item =>
            name == ShelfName.Named ? $"KeyValuePair`2(\"{item.Key}\",{item.Description},)," : $"{item.Description},"));

        IEnumerable<ShelfName> names = Enum.GetValues<ShelfName>().OrderBy(name => $"{name}", StringComparer.Ordinal);
        return $"Shelves({string.Concat(names.Select(name => $"[{Describe(name)}],"))})";
    }
}
