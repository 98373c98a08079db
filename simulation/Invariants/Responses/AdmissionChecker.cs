using DEngine.Core.Service;
using DEngine.Core.StateMachine.Access;
using DEngine.Protocol.Access;
using DEngine.Protocol.KeyValue;
using DEngine.Protocol.Messages;
using DEngine.Protocol.Services;
using DEngine.Simulation.Model;
using DEngine.Simulation.Workload;

namespace DEngine.Simulation.Invariants.Responses;

/// <summary>
/// Checks that the authorization outside the event loop admits exactly the callers that the model allows, for reads, writes, services and administration.
/// </summary>
internal static class AdmissionChecker
{
    private static readonly string[] Callers = ["root", "user", "stranger"];
    private static readonly ServiceAccess[] Kinds = [ServiceAccess.Commands, ServiceAccess.Queries, ServiceAccess.Events, ServiceAccess.Inspect];

    /// <summary>Compares the engine's decisions with the model's. Call it after each change of users or roles.</summary>
    public static void Check(AccessState permissions, AccessModel model)
    {
        foreach (string user in Callers)
        {
            Compare(StoreRequest.OfUser("list"), true);
            Compare(StoreRequest.OfRoot("backup"), model.Has(user, "root"));
            foreach (KeyRange keys in AccessGenerator.Ranges)
            {
                Compare(keys.IsSingleKey ? StoreRequest.Get(keys.Start) : StoreRequest.Showing(keys, "range"), model.May(user, keys, KeyAccess.Read));
                byte[] delete = new StoreCommand.Transact(Txn.Do(Txn.Delete(keys))).Encode().Span.ToArray();
                Compare(StoreRequest.Command(delete), model.May(user, keys, KeyAccess.Write));
            }

            foreach ((string service, string message) in AccessGenerator.Services.SelectMany(
                static _ => AccessGenerator.Messages, static (service, message) => (service, message)))
            {
                foreach (ServiceAccess kind in Kinds) Compare(StoreRequest.OfService(service, kind, message), model.May(user, service, kind, message));
                if (message.Length == 0) continue;
                byte[] call = new ServiceCommand.Call(message, "", default, IsRemote: true).Encode(NamePrefix.Of(service)).Span.ToArray();
                Compare(StoreRequest.Command(call), model.May(user, service, ServiceAccess.Commands, message));
            }

            void Compare(in StoreRequest request, bool isAllowed) => Check(permissions, model, user, request, isAllowed);
        }
    }

    /// <summary>Checks who may receive a node's result of a query, and what a query about users and roles shows to each caller.</summary>
    public static void CheckQuery(AccessState permissions, AccessModel model, ModelState store, StoreQuery query, StoreResponse? response)
    {
        foreach (string user in Callers)
        {
            Admission admission = Check(permissions, model, user, StoreRequest.Of(query), model.MayAsk(user, query, store), response);
            if (admission.After(response, ReadConsistency.Linearizable) == AfterRead.Respond != admission.IsAllowed)
                throw new ViolationException($"AUTH a linearizable query of {user} is {admission.Result}, but is not handled accordingly");
            if (query is not StoreQuery.Users users) continue;
            AccessView view = permissions.ViewOf(admission.Mark, users);
            string shown = AccessModel.TextOf(view.Users, view.Roles.Select(role => (role.Name, role.Permissions.Count, role.ServicePermissions.Count)));
            if (shown != model.ViewOf(user, users))
                throw new ViolationException($"AUTH {users} shows '{shown}' to {user}; the model says '{model.ViewOf(user, users)}'");
        }
    }

    private static Admission Check(
        AccessState permissions, AccessModel model, string user, in StoreRequest request, bool isAllowed, StoreResponse? response = null)
    {
        bool isPublic = request.Query is StoreQuery.Users { Question: AccessQueryKind.AuthStatus };
        AccessCheckResult expected = !model.IsEnabled || isPublic ? AccessCheckResult.Allowed
            : !model.CredentialIds.ContainsKey(user) ? AccessCheckResult.Unauthenticated
            : isAllowed ? AccessCheckResult.Allowed : AccessCheckResult.Denied;
        Admission admission = Admission.Of(permissions, new NamedCaller(user), request, response);
        return admission.Result == expected ? admission : throw new ViolationException(
            $"AUTH at index {permissions.Revision} a {request.Kind} {request.Query} of {user} is {admission.Result}; the model says {expected}");
    }
}

/// <summary>A caller that is identified by name, as a certificate identifies it.</summary>
internal sealed class NamedCaller(string name) : ICaller
{
    public CallerMark MarkIn(AccessState accessState) => accessState.FindUser(name) is { } user ? new(CallerKind.User, user.LoginId) : default;
}
