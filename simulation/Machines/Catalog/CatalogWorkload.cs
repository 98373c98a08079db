using System.Globalization;
using System.Text;
using DEngine.Protocol.Services;
using DEngine.Simulation.Machines.Services;
using static DEngine.Simulation.Machines.Catalog.CatalogMessages;

namespace DEngine.Simulation.Machines.Catalog;

/// <summary>Generates the commands of the <see cref="CatalogService"/>.</summary>
internal static class CatalogWorkload
{
    /// <summary>Three labels of this length do not fit into one batch of a snapshot.</summary>
    private const int PaddingLength = 8_300;

    public static byte[] Generate(Dice dice) => dice.Next(20) switch
    {
        < 4 => GeneratePurchase(dice),
        < 6 when dice.Next(1_000_000) is var seed => CatalogService.Codec.Encode(new Appraise(seed, Appraisal.Of(seed))),
        < 8 => CatalogService.Codec.Encode(new Lend(
            dice.Next(100), dice.Next(3) == 0 ? null : new(dice.Next(30), dice.Pick(0.5, -0.0), dice.Pick(0, 0.00m, 2.5m), (Exhibit.Quality)dice.Next(3)))),
        _ => CatalogService.Codec.Encode(new Rearrange(
            [.. Enumerable.Range(0, 1 + dice.Next(3)).SelectMany(_ => GenerateChanges(dice))], dice.Next(1_000_000), GenerateFlaw(dice))),
    };

    private static ExhibitFlaw GenerateFlaw(Dice dice) => dice.Next(12) == 0 ? (ExhibitFlaw)(1 + dice.Next((int)ExhibitFlaw.TooDeep)) : ExhibitFlaw.None;

    private static ShelfChange[] GenerateChanges(Dice dice)
    {
        var remove = new ShelfChange(ShelfAction.Remove, (ShelfName)dice.Next(5), dice.Next(12));
        ShelfChange Insert(int place)
        {
            ShelfChange insert = remove with { Action = ShelfAction.Insert, Place = place, Seed = dice.Next(1_000_000), Flaw = GenerateFlaw(dice) };
            return insert.Flaw == ExhibitFlaw.None && dice.Next(2) == 0 ? insert with { Item = insert.ComputeItem() } : insert;
        }

        return dice.Next(400) switch
        {
            0 => [.. Enumerable.Range(0, 3).Select(place => remove with { Action = ShelfAction.Insert, Place = place, Padding = PaddingLength })],
            < 10 => [.. Enumerable.Range(0, 18).Select(place => remove with { Action = ShelfAction.Insert, Place = place, Padding = 1 + place })],
            < 60 => [remove with { Action = ShelfAction.Clear }],
            < 90 => [remove with { Action = ShelfAction.Swap }],
            < 150 => [remove],
            < 240 => [remove, Insert(remove.Place)],
            _ => [Insert(remove.Place)],
        };
    }

    /// <summary>
    /// Writes a <see cref="Purchase"/> as a caller in another language might. The callers of one idempotency key spell the same purchase in different ways,
    /// and occasionally send one that differs in a single detail.
    /// </summary>
    private static byte[] GeneratePurchase(Dice dice)
    {
        int key = dice.Next(4), mistake = dice.Next(30);
        string Either(int detail, string usual, string mistaken) => mistake == detail ? mistaken : usual;
        string Shuffled(params string[] parts) => string.Join(',', parts.Where(part => part.Length > 0).OrderBy(_ => dice.Next(1_000)));

        string payment = key % 2 == 0
            ? $$"""{"$type":2,"Amount":{{Either(0, dice.Pick("-2.5", "-2.50"), "2.5")}}{{dice.Pick("", ",\"Tip\":0")}}}"""
            : $$"""{"$type":"vouchers","Numbers":[{{Shuffled("7", Either(0, "8", ""))}}]}""";
        string members = Shuffled(
            $"\"Lots\":[{Either(1, "1,2", "2,1")},{key.ToString(CultureInfo.InvariantCulture)}]",
            $"\"Tags\":[{Shuffled(dice.Pick("\"a\"", "\"\\u0061\""), Either(2, "\"b\"", "\"B\""))}]",
            $"\"Prices\":{{{Shuffled($"\"a\":{Either(3, dice.Pick("1.5", "1.50", "15e-1"), "15")}", $"\"b\":{dice.Pick("0", "0.00")}")}}}",
            $"\"Steps\":{{{Either(4, "\"pack\":1,\"ship\":2", "\"ship\":2,\"pack\":1")}}}",
            $"\"Due\":\"2030-01-31T{Either(5, dice.Pick("12:00:00Z", "13:00:00+01:00"), dice.Pick("12:00:00+01:00", "12:00:00"))}\"",
            $"\"Payment\":{payment}",
            $"\"Seal\":\"{Either(6, "AQI=", "AQM=")}\"",
            Either(7, dice.Pick("", "\"IsGift\":false"), "\"IsGift\":true"),
            Either(8, dice.Pick("", "\"Note\":null"), "\"Note\":\"\""));
        return CallText.Write(new ServiceCommand.Call(nameof(Purchase), $"p{key}", Encoding.UTF8.GetBytes($"{{{members}}}"), IsRemote: false));
    }
}
